package dataplane

import (
	"slices"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// FailsAtGuessedSidecar reports whether a proxy originates TLS for the application, and only a guessed sidecar rejects it.
// Endpoint pickers and other HTTPS backends are usually deployed that way, without a sidecar.
func (p *Path) FailsAtGuessedSidecar() bool {
	f := p.Last().Flow
	isHandshake := p.Outcome.Reason == NoFilterChain || p.Outcome.Reason == ProtocolMismatch
	if !isHandshake || f.Via != calls.Inbound || !f.originatesApplicationTLS() {
		return false
	}
	failsWithoutSidecar := originationProblem(f) != ""
	return !failsWithoutSidecar && f.At.HasGuessedSidecar()
}

// GuessedSidecarDoubt is zero unless FailsAtGuessedSidecar is true.
func (p *Path) GuessedSidecarDoubt() Doubt {
	if !p.FailsAtGuessedSidecar() {
		return Doubt{}
	}
	return Doubt{
		Placeholder: true, NextStep: "Add the Namespace with its labels, or use --inject",
		Text: "the server's sidecar is only assumed, because the input has no injection label for namespace " + p.Last().Flow.At.Namespace,
	}
}

// originatesApplicationTLS reports whether the client's proxy opened the connection with TLS other than Istio's mTLS.
func (f *Flow) originatesApplicationTLS() bool {
	return f.Origin != nil && f.Endpoint.TLS != nil && !calls.OfMesh(f.Endpoint.TLS)
}

// HasGuessedSidecar reports whether no label, flag or PeerAuthentication in a pod's namespace confirms its sidecar.
func (pod *Pod) HasGuessedSidecar() bool {
	if !pod.hasSidecar() || injection.OptsIn(pod.Labels) {
		return false
	}
	selectsPod := func(policy snapshot.Config[*security.PeerAuthentication]) bool {
		selector := policy.Spec.GetSelector().GetMatchLabels()
		return policy.Namespace == pod.Namespace && (len(selector) == 0 || snapshot.Selects(selector, pod.Labels))
	}
	cluster := pod.home.Snapshot
	return inventory.HasGuessedSidecars(cluster, pod.Namespace) && !slices.ContainsFunc(cluster.PeerAuthentications, selectsPod)
}
