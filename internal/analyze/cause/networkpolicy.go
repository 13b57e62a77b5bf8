package cause

import (
	"cmp"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// Blocked returns the NetworkPolicies that isolate a pod without allowing a connection. A rule in any of them would allow it.
func Blocked(b *dataplane.Block) (out []result.Cause) {
	c := result.Cause{Field: "spec.ingress", Text: fmt.Sprintf("no rule allows traffic from %s to %s on port %d", b.From, b.To, b.Port)}
	if b.Port == mesh.HBONEPort {
		c.Word, c.Text = HBONEBlocked, c.Text+", the HBONE tunnel port that ambient mode uses instead of the application's port"
	}
	if b.Egress {
		c.Field = "spec.egress"
	}
	if b.Verdict == netpol.Unknown {
		c.Text = fmt.Sprintf("whether %s can reach %s on port %d depends on %s", b.From, b.To, b.Port, b.DependsOn)
	}
	for _, c.Object = range b.Policies {
		out = append(out, c)
	}
	return out
}

// BlockedOn is like Blocked for a step of a path. It also describes the missing rule, in the policy that should get it.
// If the client's policies block the connection, it adds those of the server that would block it next.
func BlockedOn(n *dataplane.Network, p *dataplane.Path, step *dataplane.Step) []result.Cause {
	b, from, to := step.Block, step.Flow.From, step.Flow.At
	server := b.To
	if svc := n.Destination(p); svc != nil && to != nil && svc.Namespace == to.Namespace && snapshot.Selects(svc.Spec.Selector, to.Labels) {
		server = svc.Namespace + "/" + svc.Name // the traced pod is only one of those that need the rule
	}
	if !b.Egress {
		return withMissingRule(n, b, to, server)
	}
	causes := withMissingRule(n, b, from, server)
	if b.Verdict != netpol.Denied || from == nil || to == nil || from.Cluster != to.Cluster || to.Placeholder() {
		return causes
	}
	ingress := n.In(to.Cluster).NetworkPolicies().Filter(func(_ string, egress bool) bool { return !egress })
	next := *b
	next.Decision = ingress.Evaluate(netpol.Connection{
		From: netpol.Peer{Pod: from.Pod, Address: from.Address}, To: netpol.Peer{Pod: to.Pod, Address: to.Address}, Port: b.Port,
	})
	if next.Verdict == netpol.Denied {
		causes = append(causes, withMissingRule(n, &next, to, server)...)
	}
	return causes
}

// withMissingRule advises a new policy unless one selects only the isolated application, because a rule opens all pods of its policy.
func withMissingRule(n *dataplane.Network, b *dataplane.Block, isolated *dataplane.Pod, server string) []result.Cause {
	causes := Blocked(b)
	if b.Verdict != netpol.Denied || isolated == nil {
		return causes
	}
	peer, owner := b.From, server
	rule := "an ingress rule"
	if b.Egress {
		peer, owner = server, b.From
		rule = "an egress rule"
	} else if peer == string(dataplane.APIServer) {
		peer = "the API server's addresses"
	}
	rule += fmt.Sprintf(" for %s on port %d", peer, b.Port)
	cluster := n.In(isolated.Cluster)
	own := slices.IndexFunc(causes, func(c result.Cause) bool { return selectsOneApplication(cluster, c.Object, isolated) })
	if own < 0 {
		causes[0].Missing = "a NetworkPolicy that selects only " + owner + ", with " + rule
	} else {
		causes[own].Missing = rule + " to that policy"
	}
	return causes
}

// selectsOneApplication reports whether all pods of a NetworkPolicy have the app label of one pod.
func selectsOneApplication(n *dataplane.Network, ref result.Ref, pod *dataplane.Pod) bool {
	policy := snapshot.Find(n.Mesh.Snapshot.In(pod.Cluster).NetworkPolicies, inventory.KeyOf(ref))
	if policy == nil {
		return false
	}
	selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.PodSelector)
	if err != nil || selector.Empty() {
		return false
	}
	appOf := func(p *dataplane.Pod) string {
		return cmp.Or(p.Labels["app"], p.Labels["app.kubernetes.io/name"], p.Workload())
	}
	return !slices.ContainsFunc(n.Pods(), func(other *dataplane.Pod) bool {
		return other.Namespace == pod.Namespace && appOf(other) != appOf(pod) && selector.Matches(labels.Set(other.Labels))
	})
}
