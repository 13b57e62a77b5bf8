package filter

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// PolicyReasons are the policies that a workload's own listeners are made with:
// of mutual TLS, tokens, authorization, telemetry and extensions.
func (b *Builder) PolicyReasons(p *mesh.Proxy, class Class) []result.ReasonID {
	return b.policyReasons(p, class, nil, "VIS-11")
}

// WaypointReasons name the policies of a waypoint's filter chains for a service, or for pod addresses if svc is nil.
func (b *Builder) WaypointReasons(p *mesh.Proxy, svc *mesh.Service) []result.ReasonID {
	return b.policyReasons(p, Inbound, svc, "WP-13")
}

// TunnelReasons name the policies that connect_terminate enforces.
func (b *Builder) TunnelReasons(p *mesh.Proxy) (ids []result.ReasonID) {
	if b.Brief || !b.View.Flags.LayeredWaypointPolicies {
		return nil
	}
	policies := b.authorizationPolicies(asWorkload(p), nil)
	for _, kind := range rbacActions {
		for _, policy := range policies[kind.action] {
			text := "this policy authorizes HBONE tunnels with action " + kind.action.String()
			ids = append(ids, b.Rec.Included(result.Reason{Rule: "WP-13", Object: policy.Ref(), Text: text}))
		}
	}
	return ids
}

func (b *Builder) policyReasons(p *mesh.Proxy, class Class, svc *mesh.Service, rule string) []result.ReasonID {
	if b.Brief || b.View.Policies == nil {
		return nil
	}
	var ids []result.ReasonID
	add := func(rule string, object result.Ref, text string) {
		ids = append(ids, b.Rec.Included(result.Reason{Rule: rule, Object: object, Text: text}))
	}
	if class == Inbound && p.Kind != mesh.WaypointProxy {
		for _, policy := range b.View.PeerAuthentications(p.Namespace, p.Labels) {
			add("IN-5", policy.Ref(), "this PeerAuthentication sets the mTLS mode to "+policy.Spec.GetMtls().GetMode().String())
		}
	}
	namespaces := lookedInto(p.Namespace, b.View.RootNamespace, namespaceOf(svc))
	for _, policy := range b.View.Policies.RequestAuthentications {
		if slices.Contains(namespaces, policy.Namespace) && scope.AttachesForService(policy.Spec, policy.Namespace, p, svc) {
			add(rule, policy.Ref(), "this RequestAuthentication validates JWTs")
		}
	}
	policies := b.authorizationPolicies(p, svc)
	for _, action := range slices.Sorted(maps.Keys(policies)) {
		for _, policy := range policies[action] {
			add(rule, policy.Ref(), "this policy authorizes requests with action "+action.String())
		}
	}
	applied := b.telemetries(p, svc)
	for _, t := range b.View.Policies.Telemetries {
		if slices.Contains(applied, t.Spec) {
			add(rule, t.Ref(), "this Telemetry resource configures access logs, metrics or tracing")
		}
	}
	for _, plugin := range b.wasmPlugins(p, svc) {
		add(rule, plugin.Ref(), "this "+mesh.PluginKind(plugin)+" adds an Envoy filter")
	}
	return ids
}
