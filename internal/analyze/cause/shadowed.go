package cause

import (
	"fmt"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func shadowed(loser result.Ref, winner *snapshot.Meta) result.Cause {
	return result.Cause{Object: loser, Text: fmt.Sprintf("this %s is ignored because %s/%s selects the same pods and takes precedence",
		loser.Kind, winner.Namespace, winner.Name)}
}

// ShadowedSidecars returns the Sidecars that select a proxy as specifically as the one that applies.
func (f *Finder) ShadowedSidecars(p *mesh.Proxy) (out []result.Cause) {
	if p.Kind != mesh.SidecarProxy || f.Scope(p) == nil || f.Scope(p).Sidecar == nil {
		return nil
	}
	applied := f.Scope(p).Sidecar
	for _, s := range p.View.Sidecars {
		selector := s.Spec.GetWorkloadSelector()
		if s.Namespace == applied.Namespace && s.Name != applied.Name && (selector == nil) == (applied.Spec.GetWorkloadSelector() == nil) &&
			p.Labels.Include(selector.GetLabels()) {
			out = append(out, shadowed(s.Ref(), &applied.Meta))
		}
	}
	return out
}

// ShadowedPeerAuthentications returns the PeerAuthentications that select a proxy as specifically as one that applies.
func ShadowedPeerAuthentications(p *mesh.Proxy) (out []result.Cause) {
	all := p.View.Home.Snapshot.PeerAuthentications
	for _, applied := range p.View.PeerAuthentications(p.Namespace, p.Labels) {
		for i := range all {
			other, selector := &all[i], all[i].Spec.GetSelector().GetMatchLabels()
			sameLevel := (len(selector) == 0) == (len(applied.Spec.GetSelector().GetMatchLabels()) == 0)
			if other.Namespace == applied.Namespace && other.Name != applied.Name && sameLevel && p.Labels.Include(selector) &&
				p.View.Reads(&other.Meta) {
				out = append(out, shadowed(other.Ref(), &applied.Meta))
			}
		}
	}
	return out
}

// OutOfNamespaceGateways returns the Gateways for a host that would select a proxy without PILOT_SCOPE_GATEWAY_TO_NAMESPACE.
func OutOfNamespaceGateways(p *mesh.Proxy, host string) (out []result.Cause) {
	if p.Kind != mesh.RouterProxy || !p.View.Flags.ScopeGatewayToNamespace {
		return nil
	}
	for _, g := range p.View.Gateways {
		if g.MadeOf != nil || g.Namespace == p.Namespace || !p.Labels.Include(g.Spec.GetSelector()) {
			continue
		}
		for _, server := range g.Spec.GetServers() {
			if servesHost(server.GetHosts(), host) {
				out = append(out, result.Cause{Object: g.Ref(), Field: "metadata.namespace", Text: "this Gateway does not select the proxy, " +
					"which is in namespace " + p.Namespace})
			}
		}
	}
	if len(out) > 0 && p.View.Istiod != nil {
		out = append(out, result.Cause{Object: p.View.Istiod.Ref(), Field: "env[PILOT_SCOPE_GATEWAY_TO_NAMESPACE]",
			Text: "this setting limits each Gateway to the pods in its own namespace"})
	}
	return out
}

// IdleBackendTLS returns the BackendTLSPolicies that name a service but have no effect.
func (f *Finder) IdleBackendTLS(svc *mesh.Service) (out []result.Cause) {
	if svc == nil {
		return nil
	}
	names := func(ref gw.LocalPolicyTargetReferenceWithSectionName) bool { return string(ref.Name) == svc.Ref.Name }
	routing := f.mesh.Snapshot.In(svc.Ref.Cluster).Routing
	for i := range routing {
		spec, ok := routing[i].Spec.(*gw.BackendTLSPolicySpec)
		if !ok || routing[i].Namespace != svc.Namespace || !slices.ContainsFunc(spec.TargetRefs, names) {
			continue
		}
		for _, idle := range f.mesh.Idle {
			if idle.Object == routing[i].Ref() {
				out = append(out, result.Cause{Object: idle.Object, Field: idle.Field, Text: idle.Text})
			}
		}
	}
	return out
}
