package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// A warning, because the network plugin may not enforce policies, and the cluster may have more of them than the input.
var networkPolicyBlocks = &Rule{
	ID: "MA1034", Name: "networkpolicy-blocks-mesh", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"NetworkPolicy", "Namespace", "Pod"},
	Run: func(p *Pass) {
		if len(p.Mesh.Snapshot.NetworkPolicies) == 0 {
			return
		}
		report := func(block *dataplane.Block, g *result.Group, message, symptom string) {
			c := cause.Blocked(block)[0]
			p.Report(result.Finding{Object: c.Object, Field: c.Field, Message: message, Cause: sentence(c.Text), Symptom: symptom}, g)
		}
		network := p.Ways.Network()
		for g, proxy := range p.ofKind(result.Sidecar, result.Router, result.Waypoint) {
			if block := network.BlockedDependency(network.PodOf(proxy)); block != nil {
				report(block, g, "NetworkPolicy blocks proxies from reaching "+block.To, "failed readiness checks after the next pod restart")
			}
			p.reportServicePorts(g, proxy)
		}
		for r := range p.gatewayProbes {
			for _, e := range p.trace(&r) {
				// A gateway may be closed to external clients on purpose.
				if last := e.Path.Last(); e.Path.Outcome.Reason == dataplane.BlockedByNetworkPolicy && last.Flow.From != nil &&
					!p.isUnproven(last.Object, network.Doubt(&e.Path)) {
					report(last.Block, r.group, "NetworkPolicy blocks a gateway route to "+e.Path.Backend().Host, "503 UF")
				}
			}
		}
	},
}

// reportServicePorts reports ingress rules that open a Service's port while no rule opens its target port.
func (p *Pass) reportServicePorts(g *result.Group, proxy *mesh.Proxy) {
	policies := p.Ways.Network().In(proxy.Pod.Cluster).NetworkPolicies()
	if policies == nil {
		return
	}
	for _, t := range proxy.Targets {
		if t.Port.Number == t.TargetPort || !policies.Opening(proxy.Pod, t.TargetPort).IsZero() {
			continue
		}
		isTarget := slices.ContainsFunc(proxy.Targets, func(other mesh.ServiceTarget) bool { return other.TargetPort == t.Port.Number })
		if policy := policies.Opening(proxy.Pod, t.Port.Number); !policy.IsZero() && !isTarget &&
			!p.isUnproven(policy, p.Ways.Network().Service(t.Service.Namespace, t.Service.ObjectName).PortsDoubt()) {
			p.Report(result.Finding{
				Object: policy, Field: "spec.ingress", Symptom: "blocked connections",
				Message: fmt.Sprintf("NetworkPolicy allows Service port %d instead of target port %d", t.Port.Number, t.TargetPort),
				Cause: refText(t.Service.Ref) +
					" translates the Service port to the target port before NetworkPolicies are evaluated, " +
					"so the policy must allow the target port.",
			}, g)
		}
	}
}
