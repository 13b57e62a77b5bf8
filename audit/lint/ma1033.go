package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

var envoyRejectsConfig = &Rule{
	ID: "MA1033", Name: "envoy-rejects-config", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"EnvoyFilter", "VirtualService", "Gateway"},
	Run: func(p *Pass) {
		network := p.Ways.Network()
		var budget buildBudget
		// Sidecars with the same patches and routes fail alike, so one of them is checked for each kind of inbound and outbound setup.
		checked := map[string][]*finding{}
		for s := range p.scopes() {
			for _, g := range p.groups[s.ID] {
				proxy := p.Proxy(g)
				if network.RejectionRisk(proxy) == (dataplane.Risk{}) {
					continue
				}
				for _, via := range []calls.Via{calls.Outbound, calls.Inbound} {
					key := patchProfile(proxy, s, via == calls.Inbound) + fmt.Sprint(network.InvalidSettings(proxy))
					if network.HasValidator() { // any policy can make a difference
						key = fmt.Sprintf("%p", network.EnvoyOf(proxy, via))
					}
					if _, done := checked[key]; !done && (network.HasValidator() || budget.spend(proxy, s, via == calls.Inbound)) {
						checked[key] = p.reportRejections(proxy, network.Rejections(network.EnvoyOf(proxy, via)))
					} else if !done {
						p.NotJudged(result.Ref{}, "the mesh is too large to check whether Envoy accepts the configuration of every sidecar")
					}
					for _, f := range checked[key] {
						f.touched[g] = true
					}
				}
			}
		}
	},
}

// patchProfile is equal for proxies whose inbound, or outbound, resources are patched in the same way.
func patchProfile(proxy *mesh.Proxy, s *result.Scope, inbound bool) string {
	if !inbound || proxy.Kind == mesh.RouterProxy {
		return s.ID
	}
	key := []any{proxy.Namespace, proxy.Version, dataplane.EnvoyFiltersOf(proxy)}
	for _, target := range proxy.Targets {
		key = append(key, target.TargetPort, target.Port.Protocol)
	}
	return fmt.Sprintln(key...)
}

func (p *Pass) reportRejections(proxy *mesh.Proxy, rejections []*dataplane.Rejection) (out []*finding) {
	seen := map[string]bool{}
	for _, r := range rejections {
		if r.MissingCluster != "" || seen[r.Text] || !p.ask(proxy.View) { // MA1001 reports a missing cluster
			continue
		}
		seen[r.Text] = true
		for _, c := range p.Causes.Rejected(proxy, r) {
			resource := r.Resource()
			if c.Object.Kind == "ConfigMap" { // one finding for a mesh-wide setting
				resource = "each " + r.Stage.String()
			}
			out = append(out, p.Report(result.Finding{
				Object: c.Object, Field: c.Field, Message: "Envoy rejects the generated " + r.Stage.String(), Symptom: "an outage after the next " +
					"proxy restart",
				Cause: fmt.Sprintf("%s Envoy rejects %s. %s.", sentence(c.Text), resource, r.Effect()),
			}))
		}
	}
	return out
}

// untracedRejections counts the new rejections of a change that breaks no request. Even an unused listener or cluster matters:
// a proxy becomes ready only after it accepts a whole update (Istio pilot/cmd/pilot-agent/status/ready/probe.go).
func untracedRejections(added []*finding, changes []result.CallChange) (n int) {
	if slices.ContainsFunc(changes, func(c result.CallChange) bool { return c.Fate == result.CallFails }) {
		return 0
	}
	for _, f := range added {
		if f.Rule == envoyRejectsConfig.ID {
			n++
		}
	}
	return n
}
