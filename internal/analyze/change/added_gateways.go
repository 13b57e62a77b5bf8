package change

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/declared"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// checkAddedGateways reports the routes that a Gateway does not serve, if the change adds the manifest of that assumed Gateway.
// The placeholder resembles the manifest, so no request is lost. However, the Gateway in the cluster might serve those routes.
func (f *assumedFailures) checkAddedGateways() {
	if !f.enabled {
		return
	}
	inBase := declared.NewAttachments(f.base)
	for _, gateway := range f.addedGateways() {
		for _, route := range routeRefs(f.base.Mesh.Snapshot.In(gateway.Cluster)) {
			if !namedGateways(f.base.Mesh, route).Has(keyOf(gateway)) || inBase.Serves(keyOf(gateway), keyOf(route)) {
				continue
			}
			isAltered := slices.ContainsFunc(f.altered, func(in *result.Input) bool { return keyOf(in.Base) == keyOf(route) })
			if !isAltered && f.attachments.Serves(keyOf(gateway), keyOf(route)) {
				continue
			}
			kind, _, _ := strings.Cut(route.Kind, ".")
			f.gaps.Block("added-gateway-omits-route", gateway,
				effect.Problem("the added Gateway %s/%s does not serve every host of %s %s/%s.",
					gateway.Namespace, gateway.Name, kind, route.Namespace, route.Name).
					Explain("The route already refers to the Gateway. If the cluster has a Gateway with this name, the manifest replaces it.").
					Next("Make the Gateway accept the route's hosts, namespace and protocol, or use --on with a cluster snapshot."))
		}
	}
}

// addedGateways returns the Gateways that Istio serves in the head, and that are placeholders in the base.
func (f *assumedFailures) addedGateways() (added []result.Ref) {
	head := f.networks[reach.Head].Mesh
	for _, view := range head.Views {
		for _, gateway := range view.Gateways {
			ref := gateway.Ref()
			if isAssumedGateway(f.base.Mesh, ref) && !isAssumedGateway(head, ref) && !slices.Contains(added, ref) {
				added = append(added, ref)
			}
		}
	}
	return added
}

// isAssumedGateway reports whether a placeholder stands in for a Gateway of either API.
func isAssumedGateway(m *mesh.Mesh, ref result.Ref) bool {
	snap := m.Snapshot.In(ref.Cluster)
	if gateway := snapshot.Find(snap.Routing, keyOf(ref)); gateway != nil {
		return gateway.Placeholder()
	}
	gateway := snapshot.Find(snap.Gateways, keyOf(ref))
	return gateway != nil && gateway.Placeholder()
}

func routeRefs(snap *snapshot.Snapshot) (routes []result.Ref) {
	for i := range snap.VirtualServices {
		routes = append(routes, snap.VirtualServices[i].Ref())
	}
	for i := range snap.Routing {
		routes = append(routes, snap.Routing[i].Ref())
	}
	return routes
}
