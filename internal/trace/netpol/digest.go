package netpol

import (
	"fmt"
	"hash/maphash"
	"iter"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var seed = maphash.MakeSeed()

func digest(previous uint64, values ...any) uint64 {
	return maphash.String(seed, fmt.Sprintln(previous, values))
}

func (e *Evaluator) policyDigest(policies map[string]policyIndex, pod *snapshot.Pod) (sum uint64) {
	for _, p := range selecting(policies, pod) {
		sum = digest(sum, p.digest, e.namespaceDigest, e.cniPolicy(pod).Name)
	}
	return sum
}

// EgressDigest is equal for pods with the same egress rules, and 0 for a pod with none. Digests are valid within one process.
func (e *Evaluator) EgressDigest(pod *snapshot.Pod) uint64 {
	if e == nil {
		return 0
	}
	return e.policyDigest(e.egress, pod)
}

// DestinationDigest covers everything that Evaluate reads about a destination. It is 0 if no policy can affect it.
func (e *Evaluator) DestinationDigest(to Peer) uint64 {
	if e == nil {
		return 0
	}
	sum := e.policyDigest(e.ingress, to.IngressPod())
	switch {
	case sum == 0 && len(e.egress) == 0:
		return 0
	case to.Pod == nil:
		return digest(sum, to.Address)
	}
	if to.Partial && !to.UnknownIngress { // any of them may select it
		for _, p := range e.ingress[to.Pod.Namespace].Items {
			sum = digest(sum, p.digest)
		}
	}
	return digest(sum, to.Address, to.Pod.Namespace, to.Pod.Labels, to.Pod.Ports, to.Pod.Assumed, to.Pod.HostNetwork, to.UnknownPort)
}

// SourceTest is the test that an ingress rule applies to the source of a connection.
type SourceTest struct {
	Key     string // equal for equal tests
	Verdict func(from Peer) Verdict
	// ByNamespace reports that a pod's verdict depends only on its namespace and on whether it uses the host network.
	ByNamespace bool
	// Namespaces is not nil if the rule selects namespaces by name. It denies the pods of all others.
	Namespaces []string
}

// SourceTests yields a test for each ingress rule of a pod.
func (e *Evaluator) SourceTests(pod *snapshot.Pod) iter.Seq[SourceTest] {
	readsPod := func(s peerSelector) bool { return s.pods == nil || !s.pods.Empty() }
	return func(yield func(SourceTest) bool) {
		if e == nil {
			return
		}
		for _, p := range selecting(e.ingress, pod) {
			for _, r := range p.rules {
				verdict := func(from Peer) Verdict { return e.matchPeers(r.peers, from).verdict }
				if len(r.peers) > 0 && !yield(SourceTest{r.key, verdict, !slices.ContainsFunc(r.peers, readsPod), r.namespaces}) {
					return
				}
			}
		}
	}
}
