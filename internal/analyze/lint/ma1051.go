package lint

import (
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// A warning, because a client that connects to pod addresses, such as Prometheus, does not use the service's waypoint.
// There is no automatic fix: allowing the waypoint without moving the client rules would allow every client.
var waypointNotAllowed = &Rule{
	ID: "MA1051", Name: "waypoint-not-allowed", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "Namespace", "Service", "Pod"},
	Run: func(p *Pass) {
		for _, b := range p.ambient().backends {
			if strings.Contains(b.service.Port(b.port).Name, "metric") {
				continue
			}
			for _, g := range p.waypointsOf(&b) {
				p.checkWaypointAllowed(&b, g)
			}
		}
	},
}

func (p *Pass) checkWaypointAllowed(b *hboneBackend, g *result.Group) {
	waypoint := p.Ways.Network().PodOf(p.Proxy(g))
	allowed, policy := p.authorizes(b, waypoint)
	if allowed {
		return
	}
	client := p.findClient(b, func(client *dataplane.Pod) bool { ok, _ := p.authorizes(b, client); return ok })
	advice := "Allow the waypoint's identity in this policy. Move the rules for individual clients to a policy that is attached to " +
		"the waypoint with targetRefs."
	if client == nil && b.waypoint != nil && b.waypoint != g { // a canary needs the permissions of the primary waypoint
		primary := p.Ways.Network().PodOf(p.Proxy(b.waypoint))
		if ok, _ := p.authorizes(b, primary); ok {
			client, advice = primary, "Allow the canary waypoint's identity in this policy."
		}
	}
	if client != nil && policy.IsZero() {
		_, policy = p.authorizes(b, client)
	}
	if client == nil || policy.IsZero() {
		return
	}
	requests := "Requests from " + workloadName(client) + " arrive with the waypoint's identity"
	if client.IsWaypoint() {
		requests = "Some requests arrive with the canary waypoint's identity"
	}
	p.Report(result.Finding{
		Object: policy, Field: "spec.rules", Symptom: "failed requests",
		Message: fmt.Sprintf("policy allows clients of %s but not the waypoint that forwards their requests", b.service.Host),
		Cause:   fmt.Sprintf("%s, %s. %s", requests, strings.TrimPrefix(waypoint.Identity(), "spiffe://"), advice),
	}, g)
}

// authorizes reports whether a backend's own policies allow some request from a pod. The deciding policy can be zero.
func (p *Pass) authorizes(b *hboneBackend, from *dataplane.Pod) (allowed bool, policy result.Ref) {
	network := p.Ways.Network()
	if b.pod.Ambient {
		connection := wds.Connection{Identity: from.Identity(), Source: from.Address, Destination: b.address()}
		d := wds.Authorize(network.ZtunnelPolicies(b.pod), connection)
		if d.Policy != nil && d.Policy.Source != nil {
			policy = d.Policy.Source.Ref()
		}
		return d.Allowed, policy
	}
	sidecar, call := network.Envoy(b.pod, calls.Inbound), tunneled(from, b.pod.Address, b.address())
	if !b.service.Port(b.port).Protocol.IsTCP() {
		call.Protocol, call.Authority, call.Path = calls.HTTP1, calls.Anything, "/"
	}
	if admitted, denied := sidecar.Admit(call, calls.Through); !denied || len(admitted.Calls) > 0 || admitted.Missing != "" {
		return true, policy
	}
	if decider, _ := p.decider(&follow.Round{Proxy: b.pod.Proxy(), Branch: sidecar.Follow(call).Worst()}); decider != nil {
		policy = decider.Ref()
	}
	return false, policy
}
