package change

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// weighPublishedHost handles a VirtualService for a public host that gains its forgotten spec.gateways.
// Sidecars had its routes only by default, so their loss is a potential failure unless a client is known.
func (c *classifier) weighPublishedHost(v *verdict) {
	if v.category != broken || v.Client.Kind != reach.Workload || v.Destination.Service != "" {
		return
	}
	before, after := v.Client.Pods[reach.Base], v.Client.Pods[reach.Head]
	if !before.HasProxy() || !after.HasProxy() {
		return
	}
	route := defaultMeshRoute(before.Proxy().View, v.Request.Host, v.Before.Worst)
	if route == nil || !c.isOnlyForGateways(after.Proxy().View, route, v.Request.Host) {
		return
	}
	isStandIn := !slices.Contains(c.Clients, v.Client) // for an observed client that the input lacks
	if !isStandIn && c.witnesses.Declared(v.request(), v.Clients).Empty() && c.witnesses.Observed(v.request(), v.Clients).Empty() {
		v.category = unused
	}
}

// defaultMeshRoute returns the VirtualService without spec.gateways that routes a request. It returns nil if a service has the host.
func defaultMeshRoute(view *mesh.View, host string, path *dataplane.Path) *mesh.VirtualService {
	if view.OfCluster(host) || len(view.ServicesByHost(host)) > 0 {
		return nil
	}
	coversHost := func(svc *mesh.Service) bool { return hostname.Within(host, svc.Host) }
	for _, vs := range routesOf(view, host) {
		if len(vs.Spec.GetGateways()) == 0 && path.UsesRouteOf(vs) && !slices.ContainsFunc(view.Services, coversHost) {
			return vs
		}
	}
	return nil
}

// isOnlyForGateways reports whether a Gateway serves a host with the new version of a VirtualService, and sidecars do not.
func (c *classifier) isOnlyForGateways(view *mesh.View, earlier *mesh.VirtualService, host string) bool {
	routes := routesOf(view, host)
	i := slices.IndexFunc(routes, func(vs *mesh.VirtualService) bool { return vs.Key() == earlier.Key() })
	if i < 0 || slices.Contains(routes[i].Spec.GetGateways(), "mesh") {
		return false
	}
	return c.attachments.Gateways(earlier.Key(), host).Len() > 0 && !hasOnlyAssumedGateways(c.Networks[reach.Head].Mesh, host)
}
