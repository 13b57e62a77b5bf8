package lint

import (
	"strconv"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var authorizerUnreachable = &Rule{
	ID: "MA1036", Name: "authorizer-unreachable", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "ConfigMap", "Service", "Pod"},
	Run: func(p *Pass) {
		var probes []probe
		gateways, seen := map[*result.Group]bool{}, map[string]bool{}
		for g, proxy := range p.gateways() {
			gateways[g] = len(dataplane.EnvoyFiltersOf(proxy))+len(cause.CustomProviders(proxy)) > 0
		}
		for view, policy := range p.customPolicies {
			for _, g := range p.guarded(view, policy, result.Sidecar, result.Waypoint) {
				key := policy.Spec.GetProvider().GetName() + " " + g.Namespace // one workload stands for its namespace
				if targets := guardedPorts(p.Proxy(g), policy); len(targets) > 0 && !seen[key] && p.mayTrace() {
					seen[key] = true
					for _, r := range p.serviceProbes(view, targets[0].Service) {
						r.group = g
						probes = append(probes, r)
					}
				}
			}
		}
		for r := range p.gatewayProbes {
			if gateways[r.group] {
				probes = append(probes, r)
			}
		}
		for _, r := range probes {
			for _, e := range p.trace(&r) {
				// MA1021 and MA3010 report a missing cluster.
				if check := e.Path.Last().Check; check != nil && !e.Path.FailsAtPicker() && check.Outcome.Reason != dataplane.NoCluster {
					message := "check requests to external authorizer " + check.Authorizer().Host + " fail"
					p.reportTraced(result.Finding{Message: message, Symptom: strconv.Itoa(e.Outcome.Status)}, &r, &e)
				}
			}
		}
	},
}

func (p *Pass) customPolicies(yield func(*mesh.View, *authorizationPolicy) bool) {
	for _, view := range p.Mesh.Views {
		for _, policy := range view.Policies.AuthorizationPolicies {
			if policy.Spec.GetAction() == security.AuthorizationPolicy_CUSTOM && !yield(view, policy) {
				return
			}
		}
	}
}
