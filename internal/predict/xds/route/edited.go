package route

import (
	"maps"
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/sharedroutes"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// hostSet holds lowercase host names, among which a wildcard matches only itself. A nil set contains every host.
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
	replaced := b.positionsOf(earlier, names)
	listener := s.EgressFor(r.port, r.name)
	var rebuilt []virtualHost
	if !r.sniffed {
		rebuilt = b.buildHosts(b.listenerIndexOf(listener), r.port, p.Domain, edits.Hosts)
		rebuilt = slices.DeleteFunc(rebuilt, func(vh virtualHost) bool { return !names.has(vh.name) })
	}
	if r.sniffed && earlier.PartCount() != 1 || !r.sniffed && b.routes.names.lost ||
		!slices.EqualFunc(rebuilt, replaced, func(vh virtualHost, i int) bool {
			return vh.name == earlier.PartAt(i).Name && slices.Equal(vh.sorted, earlier.PartAt(i).Domains)
		}) {
		return nil
	}
	out := earlier
	if len(rebuilt) > 0 {
		out = b.withHosts(earlier, replaced, rebuilt, edits)
	}
	if edits.ChangesOrigins {
		out = new(*out)
		out.Because = append(b.originsOf(rebuilt), b.routeReason(listener))
	}
	return out
}

// positionsOf returns the sorted positions of the virtual hosts with some names.
func (b *Builder) positionsOf(r *result.Resource, names hostSet) (positions []int) {
	if !b.View.Behaviours.LowercaseHosts {
		for i, part := range r.AllParts() {
			if names.has(part.Name) {
				positions = append(positions, i)
			}
		}
		return positions
	}
	for name := range names {
		if i, found := findPart(r, name); found {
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
func (b *Builder) withHosts(earlier *result.Resource, positions []int, hosts []virtualHost, edits *Edits) *result.Resource {
	out := new(*earlier)
	out.Because, out.Overrides = slices.Clone(out.Because), slices.Clone(out.Overrides)
	old, _ := earlier.Message.(*routev3.RouteConfiguration)
	for i, position := range positions {
		built := b.sharedHost(&hosts[i])
		removed := envoy.RouteObjects(old.GetVirtualHosts()[sharedroutes.Position(old, hosts[i].name)].GetRoutes())
		out.Objects.Add(negated(removed))
		out.Objects.Add(hosts[i].routes.objects)
		out.Bytes += built.part.Bytes - earlier.PartAt(position).Bytes
		if at := slices.IndexFunc(out.Overrides, func(o result.Override) bool { return o.Position == position }); at >= 0 {
			out.Overrides[at] = result.Override{Position: position, Part: &built.part, Message: built.message}
		}
	}
	list := b.editedList(earlier, positions, hosts, edits)
	out.Parts, out.SharedParts, out.Message = nil, list.SharedParts, list.Message
	b.expandParts(out)
	return out
}

// editedListKey identifies a list of virtual hosts after some edits.
type editedListKey struct {
	earlier xdslist.PartsKey
	edits   *Edits
}

// editedList returns the SharedParts and the Message for withHosts. Scopes that shared them before the edits still do.
func (b *Builder) editedList(earlier *result.Resource, positions []int, hosts []virtualHost, edits *Edits) *result.Resource {
	alike, key := b.routes.current.alike, editedListKey{xdslist.KeyOfParts(earlier), edits}
	if alike != nil && alike.edited[key] != nil {
		return alike.edited[key]
	}
	old, _ := earlier.Message.(*routev3.RouteConfiguration)
	rc := sidecarConfiguration(earlier.Name)
	rc.VirtualHosts = slices.Clone(old.GetVirtualHosts())
	list := &result.Resource{Message: rc, SharedParts: make([]*result.Part, earlier.PartCount())}
	for i, part := range xdslist.Listed(earlier) {
		list.SharedParts[i] = part
	}
	for i, position := range positions {
		host, at := hosts[i], sharedroutes.Position(rc, hosts[i].name)
		if listed := list.SharedParts[position]; listed != earlier.PartAt(position) { // the list lacks the namespace's short names
			host.domains, host.sorted = rc.VirtualHosts[at].GetDomains(), listed.Domains
		}
		built := b.sharedHost(&host)
		list.SharedParts[position] = &built.part
		rc.VirtualHosts[at] = built.message
	}
	if alike != nil && b.SharesRoutes {
		if alike.edited == nil {
			alike.edited = map[editedListKey]*result.Resource{}
		}
		alike.edited[key] = list
	}
	return list
}
