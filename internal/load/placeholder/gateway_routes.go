package placeholder

import (
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// destination is where a gateway sends the requests of a route. Its zero value stands for a redirect or a direct response.
type destination struct {
	target snapshot.Key // a Service, or the host of a ServiceEntry as the name
	port   int32
	subset string
}

// gatewayRoute is a route of any API at one Gateway.
type gatewayRoute struct {
	ref          result.Ref
	hosts        []string
	exportTo     []string // of a VirtualService
	destinations []destination
	// entrance is the Service to which sidecars send the route's requests, if the gateway is for egress.
	entrance snapshot.Key
}

func (x *index) targetOf(namespace, host string) snapshot.Key {
	if service, isService := x.serviceOf(namespace, host); isService {
		return service
	}
	return snapshot.Key{Kind: "ServiceEntry", Name: host}
}

// gatewayRoutes returns the routes by Gateway. An Ingress is its own Gateway.
func (x *index) gatewayRoutes() map[snapshot.Key][]*gatewayRoute {
	services := map[snapshot.Key]*networkingv1.VirtualService{}
	for _, o := range x.objects {
		if vs, ok := o.Obj.(*networkingv1.VirtualService); ok {
			services[keyOf(vs)] = vs
		}
	}
	hostnames := declaredHosts(&load.Result{Objects: x.objects})
	backends := map[snapshot.Key][]destination{}
	for _, r := range x.references {
		if from := inventory.KeyOf(r.from); r.use == routeUse {
			backends[from] = append(backends[from], destination{r.service, r.port, r.subset})
		}
	}
	parents := slices.Clone(x.parents)
	for _, g := range x.gateways {
		if g.ref.Kind == "Ingress" {
			parents = append(parents, parent{from: g.ref, gateway: g.key})
		}
	}
	routes, seen := map[snapshot.Key][]*gatewayRoute{}, map[[2]snapshot.Key]bool{}
	for _, p := range parents {
		key := inventory.KeyOf(p.from)
		if seen[[2]snapshot.Key{key, p.gateway}] {
			continue
		}
		seen[[2]snapshot.Key{key, p.gateway}] = true
		route := &gatewayRoute{ref: p.from, hosts: hostnames[key], destinations: backends[key]}
		if vs := services[key]; vs != nil {
			x.readVirtualService(route, vs, p.gateway, backends)
		}
		if len(route.destinations) == 0 {
			route.destinations = []destination{{}}
		}
		routes[p.gateway] = append(routes[p.gateway], route)
	}
	return routes
}

// readVirtualService keeps only the rules that apply at a Gateway. backends has the destinations of delegates.
func (x *index) readVirtualService(
	route *gatewayRoute, vs *networkingv1.VirtualService, gateway snapshot.Key, backends map[snapshot.Key][]destination,
) {
	route.destinations = nil
	route.exportTo = orDefault(vs.Spec.GetExportTo(), x.control.views[0].Config.GetDefaultVirtualServiceExportTo())
	isOwn := func(name string) bool { return name != "mesh" && gatewayKey(vs.Namespace, name) == gateway }
	var entrances []snapshot.Key
	add := func(gateways []string, targets []*networking.Destination) {
		for _, to := range targets {
			target := x.targetOf(vs.Namespace, to.GetHost())
			if len(gateways) == 0 || slices.ContainsFunc(gateways, isOwn) {
				route.destinations = append(route.destinations, destination{target, int32(to.GetPort().GetNumber()), to.GetSubset()})
			} else if target.Kind == "Service" && slices.Equal(slices.Compact(gateways), []string{"mesh"}) {
				entrances = append(entrances, target)
			}
		}
	}
	for _, rule := range vs.Spec.GetHttp() {
		add(matchedGateways(rule.GetMatch()), destinationsOf(rule.GetRoute()))
		if to := rule.GetDelegate(); to != nil {
			route.destinations = append(route.destinations, backends[delegateKey(vs.Namespace, to)]...)
		}
	}
	for _, rule := range vs.Spec.GetTls() {
		add(matchedGateways(rule.GetMatch()), destinationsOf(rule.GetRoute()))
	}
	for _, rule := range vs.Spec.GetTcp() {
		add(matchedGateways(rule.GetMatch()), destinationsOf(rule.GetRoute()))
	}
	isExternal := func(to destination) bool { return to.target.Kind != "Service" }
	if len(entrances) > 0 && slices.ContainsFunc(route.destinations, isExternal) {
		route.entrance = entrances[0]
	}
}

// matchedGateways returns nil if a rule applies at all the gateways of its VirtualService.
func matchedGateways[M interface{ GetGateways() []string }](matches []M) (names []string) {
	for _, match := range matches {
		if len(match.GetGateways()) == 0 {
			return nil
		}
		names = append(names, match.GetGateways()...)
	}
	return names
}

func destinationsOf[D interface {
	GetDestination() *networking.Destination
}](route []D) (destinations []*networking.Destination) {
	for _, weighted := range route {
		destinations = append(destinations, weighted.GetDestination())
	}
	return destinations
}

func orDefault(exportTo, fallback []string) []string {
	if len(exportTo) == 0 {
		return fallback
	}
	return exportTo
}
