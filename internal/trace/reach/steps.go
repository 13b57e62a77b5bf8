package reach

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Steps describes a path in one line for each hop that decides something. The lines do not name the
// client, so they are true for its whole group.
func Steps(p *dataplane.Path) (lines []string) {
	for _, step := range p.Steps {
		actor, actions := actorOf(step), actionsOf(step)
		if step == p.Last() && !step.Outcome.Succeeded() {
			actions = append(actions, endOf(&step.Outcome))
		}
		if len(actions) > 0 {
			lines = append(lines, actor+": "+strings.Join(actions, ", "))
		}
	}
	return lines
}

func actorOf(step *dataplane.Step) string {
	pod := step.Flow.At
	name := "outside the cluster"
	if pod != nil {
		name = WorkloadName(pod)
	}
	switch {
	case step.Hop == dataplane.DNS:
		return "DNS"
	case step.Hop == dataplane.Ingress:
		return "load balancer"
	case step.Hop == dataplane.KubeProxy:
		return "kube-proxy"
	case step.Hop == dataplane.CrossCluster:
		return "network between clusters"
	case step.Hop == dataplane.Ztunnel:
		return "client's ztunnel"
	case step.Hop == dataplane.ZtunnelInbound:
		return "ztunnel of " + name
	case step.Block != nil:
		return "NetworkPolicy " + step.Object.Namespace + "/" + step.Object.Name
	case step.Flow.Request.Callout != nil && step.Flow.Origin == nil:
		return "client's proxy"
	case step.Hop == dataplane.OutboundCapture, step.Envoy != nil && step.Flow.Via == calls.Outbound:
		return "client's sidecar"
	case pod == nil:
		return "server"
	case step.Envoy == nil:
		return "workload " + name
	case pod.IsGateway():
		return "gateway " + name
	case pod.IsAmbientGateway():
		return "east-west gateway " + name
	case pod.IsWaypoint():
		return "waypoint " + name
	}
	return "sidecar of " + name
}

func actionsOf(step *dataplane.Step) (actions []string) {
	for _, policy := range MatchedPolicies(step) {
		if step.Block == nil {
			actions = append(actions, "matches "+policy.Kind+" "+policy.Namespace+"/"+policy.Name)
		}
	}
	switch backend := step.Backend(); {
	case backend.Host != "":
		route := fmt.Sprintf("routes to %s:%d", backend.Host, backend.Port)
		if backend.Subset != "" {
			route += " subset " + backend.Subset
		}
		return append(actions, route)
	case step.Route != nil && step.Route.Waypoint != nil:
		return append(actions, "sends the request to a waypoint")
	case step.Outcome.Location != "":
		return append(actions, "redirects to "+step.Outcome.Location)
	case step.Outcome.Reason == dataplane.DirectResponse && step.Outcome.Succeeded():
		return append(actions, fmt.Sprint("responds with ", step.Outcome.Status))
	case step.Outcome.Reason == dataplane.Passthrough, step.Outcome.Cluster == envoy.PassthroughCluster:
		return append(actions, "passthrough")
	case step.Hop == dataplane.Container && step.Outcome.Succeeded():
		return append(actions, "receives the request")
	case step.Hop == dataplane.KubeProxy && step.Object.Name != "":
		return append(actions, "uses Service "+step.Object.Namespace+"/"+step.Object.Name)
	case len(actions) == 0 && step.Outcome.Succeeded() && (step.Authorization != nil || step.Envoy != nil && step.Flow.Via == calls.Inbound):
		return append(actions, "accepts the request")
	}
	return actions
}

func endOf(o *dataplane.Outcome) string {
	switch status := strings.TrimSpace(fmt.Sprint(o.Status, " ", o.Flag)); {
	case o.Disposition() == dataplane.Unknown:
		return "depends on " + o.Details
	case o.Reason == dataplane.DeniedByPolicy && !o.DeniedByZtunnel:
		return "denies the request (AuthorizationPolicy)"
	case o.Status != 0:
		return "responds with " + status
	}
	return cmp.Or(strings.ReplaceAll(o.Details, "_", " "), "closes the connection")
}

// policyRule is how istiod names the rule of an AuthorizationPolicy.
var policyRule = regexp.MustCompile(`ns\[(.*?)\]-policy\[(.*?)\]`)

// MatchedPolicies returns the AuthorizationPolicies whose rules matched in a step, or the NetworkPolicies that block it.
func MatchedPolicies(step *dataplane.Step) (policies []result.Ref) {
	switch {
	case step.Block != nil:
		return step.Block.Policies
	case step.Authorization != nil && step.Object.Name != "":
		return []result.Ref{step.Object}
	case step.Envoy == nil:
		return nil
	}
	for i := range step.Envoy.Steps {
		if rule := step.Envoy.Steps[i].Rule; rule != "" {
			if m := policyRule.FindStringSubmatch(rule); m != nil {
				policies = append(policies, result.Ref{Kind: "AuthorizationPolicy", Namespace: m[1], Name: m[2]})
			}
		}
	}
	return slices.Compact(policies)
}
