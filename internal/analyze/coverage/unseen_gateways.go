package coverage

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// attachment is a host that a route serves on a Gateway.
type attachment struct {
	gateway snapshot.Key
	host    string
}

// gatewayRoute is a VirtualService or a Gateway API route.
type gatewayRoute struct {
	attachments []attachment
	backends    []string // hosts
}

// checkUnseenGateways reports a host that loses its only route on a Gateway which only seems absent.
// That route is either left over, or served by another repository's Gateway.
func (c *Comparison) checkUnseenGateways() {
	baseRoutes := sync.OnceValue(func() map[snapshot.Key]gatewayRoute { return gatewayRoutesOf(c.Base) })
	headRoutes := sync.OnceValue(func() map[snapshot.Key]gatewayRoute { return gatewayRoutesOf(c.Head) })
	// An application that is removed together with its route is retired.
	isRemoved := func(host string) bool { return c.Head.MeshInventory().Host(host).Presence == inventory.Absent }
	for i := range c.edits {
		in := &c.edits[i]
		if in.Base.Kind != "VirtualService" && !strings.Contains(in.Base.Kind, "Route") {
			continue
		}
		route := baseRoutes()[keyOf(in.Base)]
		hasBackend := len(route.backends) == 0 || slices.ContainsFunc(route.backends, func(host string) bool { return !isRemoved(host) })
		for _, a := range route.attachments {
			if hasBackend && c.Base.MeshInventory().GatewaySeemsAbsent(a.gateway) && !c.keepsRoute(headRoutes(), a) {
				c.gaps.Add(effect.Bind(effect.Unknown("gateway-missing", in.Ref(),
					effect.Problem("the change removes the route for %s from Gateway %s/%s, which is not in the input.",
						a.host, a.gateway.Namespace, a.gateway.Name).
						Next("If that Gateway does not exist, accept the change. Otherwise, add it "+effect.ToInput+"."))))
			}
		}
	}
}

// keepsRoute reports whether a host still has a route on its Gateway, or whether an edited route serves it on another one.
func (c *Comparison) keepsRoute(routes map[snapshot.Key]gatewayRoute, a attachment) bool {
	for _, route := range routes {
		if slices.Contains(route.attachments, a) {
			return true
		}
	}
	return slices.ContainsFunc(c.edits, func(in result.Input) bool {
		return slices.ContainsFunc(routes[keyOf(in.Head)].attachments, func(other attachment) bool { return other.host == a.host })
	})
}

func gatewayRoutesOf(n *dataplane.Network) map[snapshot.Key]gatewayRoute {
	routes := map[snapshot.Key]gatewayRoute{}
	for _, view := range n.Mesh.Views {
		for _, vs := range view.VirtualServices {
			route := gatewayRoute{attachments: attachmentsOf(inventory.GatewaysOf(vs), vs.Spec.GetHosts())}
			for _, to := range routespec.Destinations(vs.Spec) {
				route.backends = append(route.backends, to.GetHost())
			}
			routes[vs.Key()] = route
		}
	}
	for _, snap := range n.Mesh.Snapshot.Clusters() {
		for i := range snap.Routing {
			routes[snap.Routing[i].Key()] = gatewayAPIRoute(&snap.Routing[i], snap.ClusterDomain())
		}
	}
	return routes
}

func gatewayAPIRoute(object *snapshot.Routing, domain string) (route gatewayRoute) {
	var gateways []snapshot.Key
	for _, parent := range dataplane.ParentsOf(object) {
		if ptr.Deref(parent.Kind, "Gateway") == "Gateway" {
			namespace := cmp.Or(string(ptr.Deref(parent.Namespace, "")), object.Namespace)
			gateways = append(gateways, snapshot.Key{Kind: snapshot.GatewayKind, Namespace: namespace, Name: string(parent.Name)})
		}
	}
	for _, backend := range routespec.BackendRefs(object.Spec) {
		if ptr.Deref(backend.Kind, "Service") == "Service" {
			namespace := cmp.Or(string(ptr.Deref(backend.Namespace, "")), object.Namespace)
			route.backends = append(route.backends, string(backend.Name)+"."+namespace+".svc."+domain)
		}
	}
	hosts := object.Hostnames()
	if len(hosts) == 0 {
		hosts = []string{"*"}
	}
	route.attachments = attachmentsOf(gateways, hosts)
	return route
}

func attachmentsOf(gateways []snapshot.Key, hosts []string) (attachments []attachment) {
	for _, gateway := range gateways {
		for _, host := range hosts {
			attachments = append(attachments, attachment{gateway, host})
		}
	}
	return attachments
}
