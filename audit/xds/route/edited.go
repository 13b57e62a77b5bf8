package route

import (
	"maps"
	"slices"
	"sort"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

// hostSet holds lowercase host names without wildcards. A nil set contains every host.
type hostSet map[string]bool

func (s hostSet) has(host string) bool { return s == nil || s[strings.ToLower(host)] }

func (s hostSet) routedBy(vs *mesh.VirtualService) bool {
	return s == nil || slices.ContainsFunc(vs.Spec.GetHosts(), func(host string) bool { return hostname.IsWildcard(host) || s.has(host) })
}

// Edits describes how the VirtualServices of two scopes differ.
type Edits struct {
	// Hosts are lowercase names without wildcards. All other hosts have the same VirtualServices.
	Hosts map[string]bool
	// ChangesOrigins reports that the hosts can get their routes from other delegates or Gateway API routes. Hosts then
	// includes every host that has such routes.
	ChangesOrigins bool
}

// Editable reports whether Edit accepts the route configuration that Sidecar has just returned. Its virtual hosts must be
// independent of each other, and unaffected by EnvoyFilters.
func (b *Builder) Editable(name string) bool {
	current := &b.routes.current
	r, ok := parseRouteName(name)
	if !ok || r.port == 0 || !b.Retain || b.Brief || current.lost[r.port] {
		return false
	}
	e := current.scope.EgressFor(r.port, name)
	return e != nil && !servesAllPorts(e) &&
		!b.patcher.ChangesRoute(b.patcher.For(current.proxy), networking.EnvoyFilter_SIDECAR_OUTBOUND, name)
}

// Edit is like Sidecar, but rebuilds only the virtual hosts of some hosts. It takes the others from earlier, an Editable
// route configuration that was built from the same inputs, except for the VirtualServices of those hosts.
// It returns nil if the edit adds or removes a virtual host or a domain.
func (b *Builder) Edit(s *scope.Scope, p *mesh.Proxy, earlier *result.Resource, edits *Edits, alike *Alike) *result.Resource {
	b.enterScope(s, p, alike)
	r, _ := parseRouteName(earlier.Name)
	names := make(hostSet, len(edits.Hosts))
	for host := range edits.Hosts {
		names[envoy.HostPort(host, r.port)] = true
	}
	parts := xdslist.Parts(earlier)
	replaced := b.positionsOf(parts, names)
	listener := s.EgressFor(r.port, r.name)
	var rebuilt []virtualHost
	if !r.sniffed {
		rebuilt = b.buildHosts(b.listenerIndexOf(listener), r.port, edits.Hosts)
		rebuilt = slices.DeleteFunc(rebuilt, func(vh virtualHost) bool { return !names.has(vh.name) })
	}
	if r.sniffed && len(parts) != 1 || !r.sniffed && b.routes.names.lost ||
		!slices.EqualFunc(rebuilt, replaced, func(vh virtualHost, i int) bool {
			return vh.name == parts[i].Name && slices.Equal(vh.sorted, parts[i].Domains)
		}) {
		return nil
	}
	out := earlier
	if len(rebuilt) > 0 {
		out = b.withHosts(earlier, replaced, rebuilt)
	}
	if edits.ChangesOrigins {
		out = new(*out)
		out.Because = append(b.originsOf(rebuilt), b.routeReason(listener))
	}
	return out
}

// positionsOf returns the sorted positions of the virtual hosts with some names.
func (b *Builder) positionsOf(parts []*result.Part, names hostSet) (positions []int) {
	if !b.View.Behaviours.LowercaseHosts {
		for i := range parts {
			if names.has(parts[i].Name) {
				positions = append(positions, i)
			}
		}
		return positions
	}
	for name := range names {
		if i, found := sort.Find(len(parts), func(i int) int { return strings.Compare(name, parts[i].Name) }); found {
			positions = append(positions, i)
		}
	}
	slices.Sort(positions)
	return positions
}

// hostSelection has the VirtualServices and services that can contribute to the virtual hosts of some hosts.
type hostSelection struct {
	hosts           hostSet
	virtualServices []*mesh.VirtualService
	services        []*scope.Service
}

// selection keeps its last result, because the namespaces that share an egress listener edit the same hosts.
func (ps *portServices) selection(x *listenerIndex, wanted hostSet) hostSelection {
	if wanted == nil {
		return hostSelection{virtualServices: x.VirtualServices, services: ps.list}
	}
	if !maps.Equal(ps.selected.hosts, wanted) {
		ps.selected = hostSelection{
			hosts:           wanted,
			virtualServices: slices.DeleteFunc(slices.Clone(x.VirtualServices), func(vs *mesh.VirtualService) bool { return !wanted.routedBy(vs) }),
			services:        slices.DeleteFunc(slices.Clone(ps.list), func(svc *scope.Service) bool { return !wanted.has(svc.Host) }),
		}
	}
	return ps.selected
}

// withHosts returns a copy of a route configuration in which other virtual hosts replace the parts at some positions.
func (b *Builder) withHosts(earlier *result.Resource, positions []int, hosts []virtualHost) *result.Resource {
	old, _ := earlier.Message.(*routev3.RouteConfiguration)
	out, rc := new(*earlier), sidecarConfiguration(earlier.Name)
	out.Because, out.Message = slices.Clone(out.Because), rc
	parts := slices.Clone(xdslist.Parts(earlier))
	rc.VirtualHosts = slices.Clone(old.GetVirtualHosts())
	at := 0 // both lists are sorted by name, but the message has its last resort at the end
	for i, position := range positions {
		built, part := b.sharedHost(&hosts[i]), parts[position]
		at += slices.IndexFunc(rc.GetVirtualHosts()[at:], func(vh *routev3.VirtualHost) bool { return vh.GetName() == part.Name })
		removed := envoy.RouteObjects(rc.GetVirtualHosts()[at].GetRoutes())
		out.Objects.Add(result.EnvoyObjects{TLSContexts: -removed.TLSContexts, Routes: -removed.Routes, Regexes: -removed.Regexes})
		out.Objects.Add(hosts[i].routes.objects)
		out.Bytes += built.part.Bytes - part.Bytes
		parts[position], rc.VirtualHosts[at] = &built.part, built.message
	}
	b.storeParts(out, parts)
	return out
}
