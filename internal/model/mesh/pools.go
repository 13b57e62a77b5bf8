package mesh

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/istiodenv"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// isInferenceUnknown reports whether the input lacks the value of the flag that enables InferencePools.
func (v *View) isInferenceUnknown(snap *snapshot.Snapshot) bool {
	if _, isSet := snap.Overrides.Env[istiodenv.InferenceExtension]; isSet {
		return false
	}
	isIndirect := func(e snapshot.EnvVar) bool { return e.Name == istiodenv.InferenceExtension && e.From != "" }
	return v.Istiod == nil || slices.ContainsFunc(v.Istiod.Env, isIndirect)
}

func (v *View) notePoolGateways(snap *snapshot.Snapshot, gateways []string, g *gaps) {
	v.poolGateways = gateways
	if len(gateways) > 0 && v.isInferenceUnknown(snap) {
		g.add(result.Gap{Kind: result.Assumed, All: true,
			Text: "a route refers to an InferencePool, so istiod is assumed to have " + istiodenv.InferenceExtension + "=true"})
	}
}

// RoutesToPool reports whether a gateway is the parent of a route to an InferencePool (GWA-55).
func (p *Proxy) RoutesToPool() bool {
	if p.Kind != RouterProxy || len(p.View.poolGateways) == 0 {
		return false
	}
	name, isDeployed := p.Labels.Lookup("gateway.networking.k8s.io/gateway-name")
	return isDeployed && slices.Contains(p.View.poolGateways, p.Namespace+"/"+name)
}

// MergesPorts reports whether a service has one cluster with the endpoints of all its ports, as that of an InferencePool does (GWA-53).
func (v *View) MergesPorts(svc *Service) bool {
	return v.Behaviours.GatewayAPI.PoolPorts && inferencepool.HasSemantics(svc.Labels)
}

// poolPresence treats a missing pool as absent if the input is a whole cluster, or has the other pools of the namespace.
func (v *View) poolPresence(snap *snapshot.Snapshot, namespace, name string) gatewayapi.PoolPresence {
	if snapshot.Find(snap.Unmodelled, snapshot.Key{Kind: inferencepool.Kind, Namespace: namespace, Name: name}) != nil {
		return gatewayapi.PoolUnknown
	}
	isNeighbor := func(o snapshot.Unmodelled) bool { return o.Kind == inferencepool.Kind && o.Namespace == namespace }
	hasOperator := snap.Elsewhere[snapshot.Key{Namespace: namespace}]
	isComplete := v.Whole && !livecluster.IsUnread(snap.Gaps, "InferencePool")
	if isComplete || !hasOperator && slices.ContainsFunc(snap.Unmodelled, isNeighbor) {
		return gatewayapi.PoolAbsent
	}
	return gatewayapi.PoolMaybeElsewhere
}

// poolGap reports a pool that the API server would reject. The effect of any other pool is that of its Service.
func poolGap(pool *snapshot.Unmodelled, g *gaps) {
	spec, err := inferencepool.ParseSpec(pool.Spec)
	if err != nil || !spec.IsValid() {
		g.unmodelled(pool.Ref(), "the InferencePool is not modeled, because it lacks a valid selector.matchLabels, targetPorts or "+
			"endpointPickerRef with a port")
	}
}

// Editable replaces a generated Service with its InferencePool, because istiod owns that Service. Other references are unchanged.
func (m *Mesh) Editable(ref result.Ref) result.Ref {
	if ref.Kind != "Service" {
		return ref
	}
	cluster := m.Snapshot.In(ref.Cluster)
	service := snapshot.Find(cluster.Services, snapshot.Key{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name})
	if service == nil || inferencepool.PoolOf(service.Labels) == "" {
		return ref
	}
	key := snapshot.Key{Kind: inferencepool.Kind, Namespace: ref.Namespace, Name: inferencepool.PoolOf(service.Labels)}
	if pool := snapshot.Find(cluster.Unmodelled, key); pool != nil {
		return pool.Ref()
	}
	return ref
}
