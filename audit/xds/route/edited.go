package route

import (
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
)

// hostSet holds lowercase host names without wildcards. A nil set contains every host.
type hostSet []string

func (s hostSet) has(host string) bool {
	return s == nil || slices.ContainsFunc(s, func(own string) bool { return strings.EqualFold(own, host) })
}

func (s hostSet) routedBy(vs *mesh.VirtualService) bool {
	return s == nil || slices.ContainsFunc(vs.Spec.GetHosts(), func(host string) bool { return hostname.IsWildcard(host) || s.has(host) })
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
	return e != nil && !servesAllPorts(e) && !b.patcher.ChangesRoute(b.patcher.For(current.proxy), networking.EnvoyFilter_SIDECAR_OUTBOUND, name)
}

// Edit is like Sidecar, but rebuilds only the virtual hosts of some hosts. It takes the others from earlier, an Editable
// route configuration that was built from the same inputs, except for the VirtualServices of those hosts.
// It returns nil if the edit adds or removes a virtual host or a domain.
func (b *Builder) Edit(s *scope.Scope, p *mesh.Proxy, earlier *result.Resource, hosts []string, alike *Alike) *result.Resource {
	b.enterScope(s, p, alike)
	r, _ := parseRouteName(earlier.Name)
	names := make(hostSet, len(hosts))
	for i, host := range hosts {
		names[i] = envoy.HostPort(host, r.port)
	}
	var replaced []int
	for i := range earlier.Parts {
		if names.has(earlier.Parts[i].Name) {
			replaced = append(replaced, i)
		}
	}
	if r.sniffed {
		if len(replaced) > 0 || len(earlier.Parts) != 1 {
			return nil
		}
		return earlier
	}
	rebuilt := b.buildHosts(b.listenerIndexOf(s.EgressFor(r.port, r.name)), r.port, hosts)
	rebuilt = slices.DeleteFunc(rebuilt, func(vh virtualHost) bool { return !names.has(vh.name) })
	if b.routes.names.lost || !slices.EqualFunc(rebuilt, replaced, func(vh virtualHost, i int) bool {
		return vh.name == earlier.Parts[i].Name && slices.Equal(vh.sorted, earlier.Parts[i].Domains)
	}) {
		return nil
	}
	if len(rebuilt) == 0 {
		return earlier
	}
	return b.withHosts(earlier, replaced, rebuilt)
}

// withHosts returns a copy of a route configuration in which other virtual hosts replace the parts at some positions.
func (b *Builder) withHosts(earlier *result.Resource, positions []int, hosts []virtualHost) *result.Resource {
	old, _ := earlier.Message.(*routev3.RouteConfiguration)
	out, rc := new(*earlier), sidecarConfiguration(earlier.Name)
	out.Because, out.Parts, out.Message, rc.VirtualHosts = slices.Clone(out.Because), slices.Clone(out.Parts), rc, slices.Clone(old.GetVirtualHosts())
	for i, position := range positions {
		built, part := b.sharedHost(&hosts[i]), &out.Parts[position]
		at := slices.IndexFunc(rc.GetVirtualHosts(), func(vh *routev3.VirtualHost) bool { return vh.GetName() == part.Name })
		removed := envoy.RouteObjects(rc.GetVirtualHosts()[at].GetRoutes())
		out.Objects.Add(result.EnvoyObjects{TLSContexts: -removed.TLSContexts, Routes: -removed.Routes, Regexes: -removed.Regexes})
		out.Objects.Add(hosts[i].routes.objects)
		out.Bytes += built.part.Bytes - part.Bytes
		*part, rc.VirtualHosts[at] = built.part, built.message
	}
	return out
}
