package gatewayapi

import (
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// refusing is a destination that no proxy has: a rule without weight leads there.
func refusing() []*networking.RouteDestination {
	return []*networking.RouteDestination{{Destination: &networking.Destination{
		Host: "internal.cluster.local", Subset: "zero-weight", Port: &networking.PortSelector{Number: 65535},
	}}}
}

// tcpRoutes makes a VirtualService of each listener that takes a TCPRoute (GWA-40).
func (t *translation) tcpRoutes() {
	if t.needsAlpha(gw.TCPProtocolType) {
		return
	}
	for _, o := range of[*gw.TCPRouteSpec](t) {
		n, origins := 0, make([]Origin, len(o.spec.Rules))
		for i := range o.spec.Rules {
			origins[i] = originOfRule(o.Meta, i, o.spec.Rules[i].BackendRefs)
		}
		for _, b := range t.bind(tcpRoute, o.Meta, o.spec.ParentRefs, nil) {
			to := &backends{translation: t, kind: tcpRoute, namespace: o.Namespace, mesh: b.mesh()}
			var routes []*networking.TCPRoute
			var dropped error
			for i := range o.spec.Rules {
				destinations, err := to.tcpDestinations(o.Meta, i, o.spec.Rules[i].BackendRefs)
				if dropped = err; err != nil {
					break
				}
				route := &networking.TCPRoute{Route: destinations}
				if len(destinations) == 0 {
					route.Route = refusing()
				}
				if b.mesh() && b.ref.Port != nil {
					route.Match = []*networking.L4MatchAttributes{{Port: uint32(*b.ref.Port)}}
				}
				routes = append(routes, route)
			}
			if dropped != nil || len(routes) == 0 {
				continue
			}
			hosts := b.hosts
			if !b.mesh() {
				hosts = []string{"*"}
			}
			for _, host := range hosts {
				t.addLayer4(tcpRoute, o.Meta, &n, b, origins, &networking.VirtualService{Hosts: []string{host}, Tcp: routes})
			}
		}
	}
}

// tlsRoutes makes a VirtualService of each host of each listener that takes a
// TLSRoute (GWA-40, GWA-47).
func (t *translation) tlsRoutes() {
	if t.needsAlpha(gw.TLSProtocolType) {
		return
	}
	for _, o := range of[*gw.TLSRouteSpec](t) {
		n, origins := 0, make([]Origin, len(o.spec.Rules))
		for i := range o.spec.Rules {
			origins[i] = originOfRule(o.Meta, i, o.spec.Rules[i].BackendRefs)
		}
		for _, b := range t.bind(tlsRoute, o.Meta, o.spec.ParentRefs, o.spec.Hostnames) {
			names, hosts := hostsOr(o.spec.Hostnames), hostsOr(o.spec.Hostnames)
			if b.mesh() {
				hosts = b.hosts
				if slices.Equal(names, []string{"*"}) {
					names = hosts
				}
			} else if b.host != "" && t.Behaviours.SNIWithinListener {
				names = intersection(names, []string{b.host})
				hosts = names
			}
			for _, host := range hosts {
				routes, err := t.tlsRules(o, b, b.serverNames(names, host))
				if err != nil || len(routes) == 0 {
					break
				}
				t.addLayer4(tlsRoute, o.Meta, &n, b, origins, &networking.VirtualService{Hosts: []string{host}, Tls: routes})
			}
		}
	}
}

// serverNames are those that a VirtualService for a host matches. In the mesh,
// several are cut to what fits the parent's host, often to none, which matches all
// (GWA-47).
func (b *bound) serverNames(names []string, host string) []string {
	if !b.mesh() || len(names) < 2 {
		return names
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !hostname.Overlap(host, name) })
}

func (t *translation) tlsRules(o object[*gw.TLSRouteSpec], b *bound, names []string) ([]*networking.TLSRoute, error) {
	to := &backends{translation: t, kind: tlsRoute, namespace: o.Namespace, mesh: b.mesh()}
	var out []*networking.TLSRoute
	for i := range o.spec.Rules {
		destinations, err := to.tcpDestinations(o.Meta, i, o.spec.Rules[i].BackendRefs)
		if err != nil {
			return nil, err
		}
		if len(destinations) == 0 { // no match, and so no chain
			out = append(out, &networking.TLSRoute{Route: refusing()})
			continue
		}
		match := &networking.TLSMatchAttributes{SniHosts: names}
		if b.mesh() && b.ref.Port != nil {
			match.Port = uint32(*b.ref.Port)
		}
		out = append(out, &networking.TLSRoute{Match: []*networking.TLSMatchAttributes{match}, Route: destinations})
	}
	return out, nil
}

func originOfRule(m *snapshot.Meta, i int, refs []gw.BackendRef) Origin {
	field := fieldOf("spec.rules", i)
	return Origin{Object: m, Field: field, Destinations: weighted(field, refs, plainBackend)}
}

// addLayer4 adds the n-th VirtualService of a route.
func (t *translation) addLayer4(kind string, m *snapshot.Meta, n *int, b *bound, origins []Origin, spec *networking.VirtualService) {
	word := map[string]string{tcpRoute: "tcp", tlsRoute: "tls"}[kind]
	spec.Gateways = []string{b.gateway}
	t.out.VirtualServices = append(t.out.VirtualServices, VirtualService{Config: snapshot.Config[*networking.VirtualService]{
		Meta: madeRoutes(m, b.gateway, m.Name+"~"+word+"~"+number(*n)+"~"+madeOfGateways, kind+"/"+m.Name+"."+m.Namespace),
		Spec: spec,
	}, Origins: origins})
	*n++
}
