package overlay

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// keptNodes counts the Nodes that the change neither deletes nor replaces.
func (l *laying) keptNodes() (n int) {
	for i := range l.base.Nodes {
		if !l.replaced(&l.base.Nodes[i].Meta) {
			n++
		}
	}
	return n
}

// scaleDaemonSets starts DaemonSet pods on added Nodes, and removes those of deleted Nodes.
// It returns the new pods, each with the existing pod that it copies.
func (l *laying) scaleDaemonSets() map[*corev1.Pod]*snapshot.Pod {
	var added []*corev1.Node
	before, after := len(l.base.Nodes), l.keptNodes()
	for _, o := range l.files.Objects {
		if node, ok := o.Obj.(*corev1.Node); ok {
			if after++; l.find(keyOf(o)) == nil {
				added = append(added, node)
			}
		}
	}
	if len(added) == 0 && after == before {
		return nil
	}
	copies := map[*corev1.Pod]*snapshot.Pod{}
	l.podsOf(snapshot.Key{}) // builds l.pods
	for _, k := range slices.SortedFunc(maps.Keys(l.pods), snapshot.Key.Compare) {
		if k.Kind != "DaemonSet" || l.gone[k] || l.goneNamespaces[k.Namespace] {
			continue
		}
		pods := l.pods[k]
		example := pods[max(slices.IndexFunc(pods, func(p *snapshot.Pod) bool { return p.Ready && !p.Terminating }), 0)]
		for _, node := range l.reschedule(pods, added, max(after, 1)-max(before, 1)) {
			if l.movePod(example); !l.given[k] { // completion scales a DaemonSet of the files
				copies[l.addPod(k, example, node)] = example
			}
		}
	}
	return copies
}

// reschedule removes the pods that a DaemonSet loses, and returns the Node of each pod that it gains.
func (l *laying) reschedule(pods []*snapshot.Pod, added []*corev1.Node, growth int) (nodes []string) {
	runsOn := map[string]bool{}
	for _, p := range pods {
		if runsOn[p.Node] = true; l.gone[snapshot.Key{Kind: "Node", Name: p.Node}] {
			l.dropPod(p)
		}
	}
	if len(runsOn) == 1 && runsOn[""] { // synthesized pods have no Node
		for _, p := range pods[max(len(pods)+min(growth, 0), 0):] {
			l.dropPod(p)
		}
		return make([]string, max(growth, 0))
	}
	for _, node := range added {
		if !runsOn[node.Name] && l.runsOnSimilarNode(runsOn, node) {
			nodes = append(nodes, node.Name)
		}
		l.gaps = append(l.gaps, result.Gap{Kind: result.Assumed,
			Text: "an added Node is assumed to run the same DaemonSets as the existing Nodes with the most similar labels"})
	}
	return nodes
}

// runsOnSimilarNode replaces the scheduler's decision, because a snapshot has no node selectors or tolerations for DaemonSets.
func (l *laying) runsOnSimilarNode(runsOn map[string]bool, node *corev1.Node) bool {
	best, runs := -1, true
	for i := range l.base.Nodes {
		other, shared := &l.base.Nodes[i], 0
		for key, value := range other.Labels {
			if own, found := node.Labels[key]; found && own == value {
				shared++
			}
		}
		if shared > best || shared == best && !runs {
			best, runs = shared, runsOn[other.Name]
		}
	}
	return runs
}

// addPod adds a pod without a status to the files, so that completion gives it an address and endpoints.
func (l *laying) addPod(owner snapshot.Key, example *snapshot.Pod, node string) *corev1.Pod {
	key := example.Key()
	for i := len(l.pods[owner]); l.given[key] || l.pod(key) != nil; i++ {
		key.Name = fmt.Sprintf("%s-%05d", owner.Name, i)
	}
	pod := restorePod(example).DeepCopy()
	pod.Name, pod.Spec.NodeName, pod.Status = key.Name, node, corev1.PodStatus{}
	l.given[key], l.files.Objects = true, append(l.files.Objects, load.Object{Obj: pod, Source: example.Source})
	return pod
}

// restoreCopies gives the pods from scaleDaemonSets the proxy and the settings of the pods that they copy.
func restoreCopies(rows *snapshot.Snapshot, copies map[*corev1.Pod]*snapshot.Pod) {
	for pod, example := range copies {
		row, restored := snapshot.Find(rows.Pods, keyOf(load.Object{Obj: pod})), *example
		restored.Name, restored.Node, restored.IPs, restored.Assumed = row.Name, row.Node, row.IPs, true
		*row = restored
	}
}
