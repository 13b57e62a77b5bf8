package dataplane

import (
	"net/http"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// clientOutcome carries the outcome of the last step back to the client. Each proxy on the way
// can change it: a closed connection, for example, becomes a 503 response.
func (n *Network) clientOutcome(steps []*Step) Outcome {
	last := steps[len(steps)-1]
	outcome, server := last.Outcome, last
	for i := len(steps) - 2; i >= 0; i-- {
		switch step := steps[i]; {
		case step.Envoy != nil:
			outcome, server = relayedOutcome(step, steps[i+1].Flow.Endpoint, server, outcome), step
			if outcome.Fate == Delivered && n.capturedByOtherHost(step) {
				outcome = outcomeFor(CapturedByOtherHost)
				outcome.Cluster = step.Outcome.Cluster
			}
		case step.Hop == Ztunnel:
			outcome = ztunnelOutcome(step, server, outcome)
		case step.Hop == Ingress && !server.Flow.At.IsGateway() && outcome.Failed():
			outcome = unproxiedOutcome(outcome, true)
		case step.Hop == OutboundCapture && step.Bypassed:
			// Kubernetes routing is the normal path for a pod that has no sidecar.
			expected := !step.Flow.At.HasProxy() && (steps[0].Object.Kind == "Service" || steps[0].Object.Kind == "Pod") || step.Flow.toOwnPod()
			outcome = unproxiedOutcome(outcome, expected)
		}
	}
	for _, step := range steps {
		if step.doubt != "" && outcome.Succeeded() {
			outcome.LeavesMeshIfResolved = step.doubt == DNSProxyRequired && outcome.Fate == LeftMesh
			outcome.Fate, outcome.Reason, outcome.Details = Unknown, step.doubt, outcomes[step.doubt].message
		}
	}
	return outcome
}

// relayedOutcome returns the outcome that a proxy reports for the outcome of its upstream server.
func relayedOutcome(proxy *Step, endpoint *calls.Endpoint, server *Step, upstream Outcome) Outcome {
	if upstream.Succeeded() {
		if upstream.Status != 0 { // a later proxy responded, for example with a redirect
			return upstream
		}
		relayed := proxy.Outcome
		relayed.ContainerPort = upstream.ContainerPort
		if upstream.Reason == UndeclaredPort {
			relayed.Reason = UndeclaredPort
		}
		return relayed
	}
	if server.Hop == (endpointDNSHop{}) && upstream.Reason == EndpointNotResolved {
		return unresolvedOutcome(proxy, upstream)
	}
	seen := calls.Branch{Outcome: upstream.Outcome}
	if server.Envoy != nil {
		seen.Steps = server.Envoy.Steps
	}
	if endpoint == nil {
		endpoint = &calls.Endpoint{}
	}
	relayed := upstream
	relayed.Outcome = proxy.Envoy.Outcome.Behind(seen, proxy.Envoy.Upstream, *endpoint)
	switch {
	case upstream.Reason == RequestTimeout:
		relayed.Flag = upstream.Flag
	case upstream.Reason == MTLSNotTerminated && relayed.Flag == "UC":
		relayed.Flag = "UF" // the handshake fails
	case (server.Hop == KubeProxy || server.Block != nil || server.Startup != nil || server.Rejection != nil) &&
		relayed.Status == http.StatusServiceUnavailable:
		relayed.Fate = Rejected // the client did reach its own proxy
	case (server.Hop == CrossCluster || server.Flow.EastWest) && relayed.Status == http.StatusServiceUnavailable:
		relayed.Fate = Rejected
	case server.Envoy != nil && relayed.Status == 0:
		relayed.Flag = "" // only the server's access log has the flag
	}
	return relayed
}

// unproxiedOutcome returns the outcome for an application that connects without a sidecar.
func unproxiedOutcome(o Outcome, expected bool) Outcome {
	if !o.Succeeded() {
		if o.Flag == "DPE" && o.Reason != InvalidRequest { // the client does not speak HTTP, so it sees no status
			o.Status = 0
		}
		o.Flag, o.Cluster = "", ""
		return o
	}
	if o.Status != 0 { // the server's proxy responded
		return o
	}
	direct := outcomeFor(NotCaptured)
	direct.ContainerPort = o.ContainerPort
	if expected {
		direct.Fate = Delivered
	}
	if o.Reason == UndeclaredPort {
		direct.Reason = UndeclaredPort
	}
	return direct
}
