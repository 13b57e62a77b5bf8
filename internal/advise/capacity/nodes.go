package capacity

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/model/scheduling"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// place finds the smallest node on which istiod's pods may run, and says if none of those
// that are known takes one: by its node selector, affinity and tolerations, and with the
// memory and processors that it requests (as Kubernetes' scheduler filters nodes).
func (p *pod) place(s *corev1.PodSpec, nodes []snapshot.Node) (unplaced string) {
	var known, taking []*snapshot.Node
	for i := range nodes {
		if n := &nodes[i]; n.Memory > 0 {
			known = append(known, n)
			if scheduling.Selects(s, n) && scheduling.Tolerates(s.Tolerations, taintsOf(n)) {
				taking = append(taking, n)
			}
		}
	}
	if len(known) == 0 {
		return ""
	}
	if len(taking) == 0 {
		p.node = smallest(known)
		return "node selectors, affinity, taints or cordons exclude every known node"
	}
	large := slices.DeleteFunc(slices.Clone(taking), func(n *snapshot.Node) bool {
		return n.Memory < p.asked.Memory().Value() || n.CPU > 0 && n.CPU < p.asked.Cpu().MilliValue()
	})
	if len(large) == 0 {
		p.node = smallest(taking)
		return "no known node can satisfy the resource requests (cpu " + p.asked.Cpu().String() + ", memory " + p.asked.Memory().String() + ")"
	}
	p.node, p.taking = smallest(large), large
	return ""
}

// room is for how many of its pods the nodes have what they request, if nothing else ran there,
// and which have to be apart from each other; allOf: for any, or no node is known.
func (p *pod) room() int {
	if len(p.taking) == 0 {
		return allOf
	}
	all, taken := 0, map[string]bool{}
	for _, n := range p.taking {
		many := int64(allOf)
		if asked := p.asked.Memory().Value(); asked > 0 {
			many = n.Memory / asked
		}
		if asked := p.asked.Cpu().MilliValue(); asked > 0 && n.CPU > 0 {
			many = min(many, n.CPU/asked)
		}
		if p.apart != "" && many > 0 {
			where := n.Labels[p.apart]
			if p.apart == corev1.LabelHostname {
				where = n.Name
			}
			if taken[where] {
				continue
			}
			many, taken[where] = 1, true
		}
		all = min(all+int(many), allOf)
	}
	return all
}

// allOf is more pods than anybody asks for.
const allOf = 1 << 30

// apart is the label of nodes by which a Deployment's pods never run together; empty: none.
func apart(i *snapshot.Istiod) string {
	if a := i.Pod.Affinity; a != nil && a.PodAntiAffinity != nil {
		for _, term := range a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
			if own, err := metav1.LabelSelectorAsSelector(term.LabelSelector); err == nil && own.Matches(labels.Set(i.PodLabels)) {
				return term.TopologyKey
			}
		}
	}
	return ""
}

// placed is how many of the Deployment's pods have a node where others wait for one, as the cluster
// tells; allOf: none waits.
func placed(i *snapshot.Istiod, pods []snapshot.Pod) int {
	own, have, waiting := labels.SelectorFromSet(i.PodLabels), 0, false
	for k := range pods {
		if p := &pods[k]; p.Namespace == i.Namespace && !p.Assumed && !p.Terminating && own.Matches(labels.Set(p.Labels)) {
			if p.Node != "" {
				have++
			}
			waiting = waiting || p.Node == "" && p.Phase == string(corev1.PodPending)
		}
	}
	if !waiting {
		return allOf
	}
	return have
}

// plannedPod is istiod's pod among the nodes of the what-if scenario.
func (e *istiod) plannedPod() *pod {
	p := *e.pod
	p.nodeGrowth = e.whatIf.Nodes.Times
	return &p
}

// running is how many of so many pods there are, with what is said of the others; empty: all run.
func (p *pod) running(pods int) (int, string) {
	room := max(min(p.room(), p.placed), 1)
	if p.nodeGrowth > 0 && room < allOf {
		room = max(int(p.nodeGrowth*float64(room)), 1)
	}
	if most, quota := p.allowed(); most < min(pods, room) {
		return max(most, 1), fmt.Sprintf("%s allows only %d of %d istiod pods", quota, most, pods)
	}
	if pods <= room {
		return pods, ""
	}
	return room, fmt.Sprintf("%d of %d pods stay Pending until nodes are added (each requests cpu %s, memory %s)",
		pods-room, pods, p.asked.Cpu(), p.asked.Memory())
}

func smallest(list []*snapshot.Node) *snapshot.Node {
	return slices.MinFunc(list, func(a, b *snapshot.Node) int { return int(min(max(a.Memory-b.Memory, -1), 1)) })
}

// taintsOf are a node's, with the one that a cordon stands for.
func taintsOf(n *snapshot.Node) []corev1.Taint {
	if !n.Unschedulable {
		return n.Taints
	}
	return append(slices.Clone(n.Taints), corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule})
}
