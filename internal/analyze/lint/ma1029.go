package lint

import (
	"fmt"
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Who calls a host that the gateway has no route for gets 404 anyway.
var policyHostUnknown = &Rule{
	ID: "MA1029", Name: "policy-host-unknown", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "Gateway", "VirtualService", "Pod"},
	Run: func(p *Pass) {
		for view, policy := range p.enforced(security.AuthorizationPolicy_CUSTOM) {
			for _, g := range p.guarded(view, policy, result.Router) {
				for i, rule := range policy.Spec.GetRules() {
					for j, to := range rule.GetTo() {
						p.hostsUnknown(g, policy, fmt.Sprintf("spec.rules[%d].to[%d].operation", i, j), to.GetOperation().GetHosts())
					}
				}
			}
		}
	},
}

// hostsUnknown tells of hosts that a policy names at a gateway, which has no route for them. To refuse
// these does no harm, unless others are meant.
func (p *Pass) hostsUnknown(g *result.Group, policy *authorizationPolicy, field string, hosts []string) {
	served := p.servedBy(p.Proxy(g))
	for _, host := range hosts {
		name, port, _ := strings.Cut(host, ":")
		start, open := strings.CutSuffix(name, "*")
		if len(served) == 0 || slices.ContainsFunc(served, func(of string) bool {
			return hostname.Overlap(of, strings.ToLower(name)) || open && strings.HasPrefix(of, start)
		}) {
			continue
		}
		i := slices.IndexFunc(served, func(of string) bool { return snapshot.Nearly(of, name) })
		f := result.Finding{
			Object: policy.Ref(), Field: field + ".hosts", Symptom: "403",
			Message: fmt.Sprintf("%s rule refers to host %s, for which gateway %s has no routes", policy.Spec.GetAction(), host, p.nameOf(g)),
		}
		switch policy.Spec.GetAction() {
		case security.AuthorizationPolicy_DENY:
			if i < 0 {
				continue
			}
			fallthrough
		case security.AuthorizationPolicy_CUSTOM:
			f.Symptom = "the policy does not apply to requests for the intended host"
		}
		switch {
		case i >= 0:
			meant := served[i]
			if port != "" {
				meant += ":" + port
			}
			f.Cause += didYouMean(served[i])
			f.Fix = []result.Fix{{Object: policy.Ref(), Field: field, YAML: "hosts: " + list(hosts, host, meant)}}
		case !p.whole():
			p.NotJudged(policy.Ref(), "%s", f.Message)
			continue
		default:
			f.Severity = result.SeverityWarning
		}
		p.Report(f, g)
	}
}

// servedBy are the hosts that a gateway has routes for, by the VirtualServices that are bound to it.
func (p *Pass) servedBy(router *mesh.Proxy) (out []string) {
	merged := p.merged(router)
	if merged == nil {
		return nil
	}
	for _, vs := range router.View.VirtualServices {
		if slices.ContainsFunc(vs.Spec.GetGateways(), func(name string) bool { return slices.Contains(merged.Names, name) }) {
			for _, host := range vs.Spec.GetHosts() {
				out = append(out, strings.ToLower(host))
			}
		}
	}
	return out
}
