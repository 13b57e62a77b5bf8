package cluster

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// networkGateway is one address that leads into a network.
type networkGateway struct {
	network, cluster, address string
	port, hbonePort           uint32
	resource                  string // the Gateway API Gateway; istiod counts it separately from a Service with the same address
	isNested                  bool   // an endpoint is reached through hbonePort; see pathTo
}

// networkGateways are the east-west gateways of a view (EDS-9; Istio
// pilot/pkg/model/network.go). Host names, which istiod resolves itself, serve
// clusters that resolve by DNS only.
type networkGateways struct {
	resolved, unresolved gatewaySet
}

// gatewaySet is a set of gateways, by network and by network and cluster.
type gatewaySet struct {
	byNetwork map[string][]networkGateway
	byCluster map[[2]string][]networkGateway
	scale     uint32 // factor of endpoint weights
}

func (g gatewaySet) enabled() bool { return len(g.byNetwork) > 0 }

// into returns the gateways of a network, those of the cluster if it has any.
func (g gatewaySet) into(network, cluster string) []networkGateway {
	if own := g.byCluster[[2]string{network, cluster}]; len(own) > 0 {
		return own
	}
	return g.byNetwork[network]
}

// networkGateways indexes the view's gateways. istiod adds them object by object, and updates the set for DNS
// clusters only on an event that leaves the IP addresses unchanged. Remote clusters cause such events.
func (b *Builder) networkGateways() *networkGateways {
	if b.memo.gateways != nil {
		return b.memo.gateways
	}
	var all, addresses, unresolved []networkGateway
	list, known := b.View.NetworkGateways(), 0
	for i, g := range list {
		if g.Address == "" {
			b.AddGap(result.Gap{Kind: result.Unmodelled, Object: g.Object, All: true,
				Text: "this east-west gateway is missing from the predicted endpoints, because it is exposed on node IP addresses " +
					"and mesh-audit does not read those addresses"})
			continue
		}
		gw := networkGateway{network: g.Network, cluster: g.Cluster, address: g.Address, port: uint32(g.Port), hbonePort: uint32(g.HBONEPort)}
		if g.Object.Kind == snapshot.GatewayKind {
			gw.resource = g.Object.Namespace + "/" + g.Object.Name
		}
		all = append(all, gw)
		if _, err := netip.ParseAddr(g.Address); err == nil {
			addresses = append(addresses, gw)
		} else if ip := b.View.GatewayIP(g.Address); ip.IsValid() {
			gw.address = ip.String()
			addresses = append(addresses, gw)
			b.AddGap(result.Gap{Kind: result.Assumed, All: true, Text: "network gateway " + g.Address + " is assumed to resolve to one IP address"})
		} else {
			b.AddGap(result.Gap{Kind: result.Unmodelled, All: true,
				Text: "network gateway " + g.Address + " of network " + g.Network +
					" is missing from the predicted endpoints, because its address is a DNS name that mesh-audit does not resolve"})
		}
		if lastOfObject := i+1 == len(list) || list[i+1].Object != g.Object; lastOfObject {
			if len(addresses) == known || b.View.Multicluster() {
				unresolved = all
			}
			known = len(addresses)
		}
	}
	b.memo.gateways = &networkGateways{resolved: newGatewaySet(addresses), unresolved: newGatewaySet(unresolved)}
	return b.memo.gateways
}

func newGatewaySet(all []networkGateway) gatewaySet {
	g := gatewaySet{byNetwork: map[string][]networkGateway{}, byCluster: map[[2]string][]networkGateway{}, scale: 1}
	all = slices.Clone(all)
	slices.SortFunc(all, compareGateways)
	for _, gw := range slices.Compact(all) {
		g.byNetwork[gw.network] = append(g.byNetwork[gw.network], gw)
		key := [2]string{gw.network, gw.cluster}
		g.byCluster[key] = append(g.byCluster[key], gw)
	}
	for list := range maps.Values(g.byNetwork) {
		g.scale = leastCommonMultiple(g.scale, uint32(len(list)))
	}
	for list := range maps.Values(g.byCluster) {
		g.scale = leastCommonMultiple(g.scale, uint32(len(list)))
	}
	return g
}

func compareGateways(a, b networkGateway) int {
	return cmp.Or(cmp.Compare(a.address, b.address), cmp.Compare(a.port, b.port), cmp.Compare(a.network, b.network),
		cmp.Compare(a.cluster, b.cluster), cmp.Compare(a.hbonePort, b.hbonePort), cmp.Compare(a.resource, b.resource))
}

func leastCommonMultiple(a, b uint32) uint32 {
	x, y := a, b
	for y != 0 {
		x, y = y, x%y
	}
	return a / x * b
}
