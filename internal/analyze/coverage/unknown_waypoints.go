package coverage

import (
	"slices"

	"istio.io/api/type/v1beta1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// waypointKinds are the kinds of resources that decide what happens to a request at a waypoint, or behind it.
var waypointKinds = []string{
	"VirtualService", "DestinationRule", "HTTPRoute", "GRPCRoute", "TCPRoute", "TLSRoute", "ReferenceGrant",
	"AuthorizationPolicy", "RequestAuthentication", "WasmPlugin", trafficextension.Kind, "EnvoyFilter", "NetworkPolicy",
}

// checkUnknownWaypoints reports each change that can affect a waypoint whose configuration is predicted in neither mesh.
func (c *Comparison) checkUnknownWaypoints() {
	before, after := unknownWaypoints(c.Base.Mesh), unknownWaypoints(c.Head.Mesh)
	for i := range c.edits {
		ref := c.edits[i].Ref()
		waypoint := after[ref.Namespace]
		mayConfigure := waypoint != "" && before[ref.Namespace] != "" && slices.Contains(waypointKinds, ref.Kind)
		if mayConfigure && (mayApplyToWaypoint(c.Base.Mesh.Snapshot, ref) || mayApplyToWaypoint(c.Head.Mesh.Snapshot, ref)) {
			c.gaps.Block("unknown-waypoint", ref,
				effect.Problem("this change can affect requests through waypoint %s, which cannot be analyzed.", waypoint).
					Next("Add the waypoint's Gateway "+effect.ToInput+", and check that its class is istio-waypoint"))
		}
	}
}

// mayApplyToWaypoint is false if a revision lacks the resource, or has a policy that targets only its other Gateways.
func mayApplyToWaypoint(snap *snapshot.Snapshot, ref result.Ref) bool {
	snap = snap.In(ref.Cluster)
	key := keyOf(ref)
	var policy scope.Policy
	switch ref.Kind {
	case "AuthorizationPolicy":
		policy = specOf(snap.AuthorizationPolicies, key)
	case "RequestAuthentication":
		policy = specOf(snap.RequestAuthentications, key)
	case "WasmPlugin":
		policy = specOf(snap.WasmPlugins, key)
	case "EnvoyFilter":
		filter := snapshot.Find(snap.EnvoyFilters, key)
		if filter != nil {
			policy = scope.EnvoyFilterPolicy{EnvoyFilter: filter.Spec}
		}
	default:
		return true
	}
	if policy == nil {
		return false
	}
	mayBeWaypoint := func(target *v1beta1.PolicyTargetReference) bool {
		gateway := snapshot.Find(snap.Routing, snapshot.Key{Kind: snapshot.GatewayKind, Namespace: ref.Namespace, Name: target.GetName()})
		return target.GetKind() != "Gateway" || gateway == nil || !isIngress(gateway)
	}
	targets := scope.TargetRefs(policy)
	return len(targets) == 0 || slices.ContainsFunc(targets, mayBeWaypoint)
}

// isIngress also checks the listeners, because a Gateway of another class can be a waypoint.
func isIngress(gateway *snapshot.Routing) bool {
	spec, isGateway := gateway.Spec.(*gatewayv1.GatewaySpec)
	isHBONE := func(l gatewayv1.Listener) bool { return l.Protocol == "HBONE" }
	return isGateway && !gateway.IsWaypoint() && !slices.ContainsFunc(spec.Listeners, isHBONE)
}

// specOf returns nil if the list lacks the policy.
func specOf[T scope.Policy](policies []snapshot.Config[T], key snapshot.Key) scope.Policy {
	policy := snapshot.Find(policies, key)
	if policy == nil {
		return nil
	}
	return policy.Spec
}

// unknownWaypoints returns the name of one such waypoint for each namespace that can configure it.
func unknownWaypoints(m *mesh.Mesh) map[string]string {
	predicted, byNamespace := map[result.Ref]bool{}, map[string]string{}
	for _, view := range m.Views {
		for _, proxy := range view.Proxies {
			for _, w := range proxy.Waypoints() {
				predicted[w.Ref()] = true
			}
		}
	}
	for _, view := range m.Views {
		for _, svc := range view.Services {
			b := view.ServiceWaypoint(svc)
			mayExist := b.Waypoint != nil || !view.Whole && (b.Problem == mesh.WaypointNotFound || b.Problem == mesh.WaypointNotReady)
			if mayExist && !predicted[b.Requested] {
				name := b.Requested.Namespace + "/" + b.Requested.Name
				byNamespace[svc.Namespace], byNamespace[b.Requested.Namespace], byNamespace[view.RootNamespace] = name, name, name
			}
		}
	}
	return byNamespace
}
