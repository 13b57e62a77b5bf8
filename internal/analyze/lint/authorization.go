package lint

import (
	"iter"
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"
	"istio.io/api/type/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

type authorizationPolicy = snapshot.Config[*security.AuthorizationPolicy]

// peerPolicy makes a scope.Policy of a PeerAuthentication, which has no targetRefs.
type peerPolicy struct{ *security.PeerAuthentication }

// GetTargetRef is nil.
func (peerPolicy) GetTargetRef() *v1beta1.PolicyTargetReference { return nil }

// GetTargetRefs is nil.
func (peerPolicy) GetTargetRefs() []*v1beta1.PolicyTargetReference { return nil }

// enforced are the AuthorizationPolicies that say who may call, and whom, and those of other actions.
func (p *Pass) enforced(others ...security.AuthorizationPolicy_Action) iter.Seq2[*mesh.View, *authorizationPolicy] {
	return func(yield func(*mesh.View, *authorizationPolicy) bool) {
		for _, view := range p.Mesh.Views {
			if view.Policies == nil {
				continue
			}
			for _, policy := range view.Policies.AuthorizationPolicies {
				dry := policy.IsDryRun()
				decides := slices.Contains(append(others, security.AuthorizationPolicy_ALLOW, security.AuthorizationPolicy_DENY), policy.Spec.GetAction())
				if decides && !dry && !yield(view, policy) {
					return
				}
			}
		}
	}
}

// guarded are the proxies of some kinds that a policy is for.
func (p *Pass) guarded(view *mesh.View, policy *authorizationPolicy, kinds ...string) (out []*result.Group) {
	if p.byNamespace == nil {
		p.byNamespace = map[string][]*result.Group{}
		for i := range p.Audit.Groups {
			g := &p.Audit.Groups[i]
			p.byNamespace[g.Namespace], p.byNamespace[""] = append(p.byNamespace[g.Namespace], g), append(p.byNamespace[""], g)
		}
	}
	candidates := append(slices.Clip(p.byNamespace[policy.Namespace]), p.ambient().sharedWaypoints[policy.Namespace]...)
	if policy.Namespace == view.RootNamespace {
		candidates = p.byNamespace[""]
	}
	if len(scope.TargetRefs(policy.Spec)) == 0 {
		for label, value := range policy.Spec.GetSelector().GetMatchLabels() {
			if labeled := p.groupsByLabel(label)[value]; len(labeled) < len(candidates) {
				candidates = labeled
			}
		}
	}
	for _, g := range candidates {
		if proxy := p.Proxy(g); slices.Contains(kinds, g.Kind) && proxy.View == view && cause.Selects(policy, proxy) {
			out = append(out, g)
		}
	}
	return out
}

// ofHTTP is a condition of a rule that only requests can meet; empty: it has none.
func ofHTTP(rule *security.Rule) string {
	for _, to := range rule.GetTo() {
		o := to.GetOperation()
		for _, c := range []struct {
			name   string
			values int
		}{
			{"methods", len(o.GetMethods()) + len(o.GetNotMethods())},
			{"paths", len(o.GetPaths()) + len(o.GetNotPaths())},
			{"hosts", len(o.GetHosts()) + len(o.GetNotHosts())},
		} {
			if c.values > 0 {
				return c.name
			}
		}
	}
	for _, from := range rule.GetFrom() {
		if s := from.GetSource(); len(s.GetRequestPrincipals())+len(s.GetNotRequestPrincipals()) > 0 {
			return "requestPrincipals"
		}
	}
	for _, when := range rule.GetWhen() {
		if strings.HasPrefix(when.GetKey(), "request.") {
			return when.GetKey()
		}
	}
	return ""
}

// groupsByLabel returns the groups of all namespaces, by the value of a label.
func (p *Pass) groupsByLabel(label string) map[string][]*result.Group {
	if p.byLabel[label] == nil {
		byValue := map[string][]*result.Group{}
		for i := range p.Audit.Groups {
			g := &p.Audit.Groups[i]
			if proxy := p.Proxy(g); proxy != nil {
				value := proxy.Labels.Get(label)
				byValue[value] = append(byValue[value], g)
			}
		}
		p.byLabel[label] = byValue
	}
	return p.byLabel[label]
}
