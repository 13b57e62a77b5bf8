package lint

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// workload is a pod, or what makes pods, also if it has none now, or a machine outside.
type workload struct {
	namespace, name string
	labels          map[string]string
	account         string // empty: not known
}

// workloads are those of a namespace; empty: all of the input.
func (p *Pass) workloads(namespace string) []workload {
	if p.work != nil {
		return p.work[namespace]
	}
	snap := p.Mesh.Snapshot
	p.work = map[string][]workload{}
	add := func(w workload) {
		if w.labels[snapshot.PlaceholderLabel] != "" {
			return
		}
		p.work[""] = append(p.work[""], w)
		p.work[w.namespace] = append(p.work[w.namespace], w)
	}
	for i := range snap.Pods {
		pod := &snap.Pods[i]
		isFirst := i == 0 || !isReplica(pod, &snap.Pods[i-1])
		if isFirst && !pod.IsAssumedZtunnel() {
			add(workload{pod.Namespace, pod.Name, pod.Labels, orDefault(pod.ServiceAccount)})
		}
	}
	for i := range snap.Workloads {
		w := &snap.Workloads[i]
		one := workload{w.Namespace, w.Name, w.PodLabels, ""}
		if w.Template != nil {
			one.account = orDefault(w.Template.ServiceAccount)
		}
		add(one)
	}
	for i := range snap.WorkloadEntries {
		e := &snap.WorkloadEntries[i]
		add(workload{e.Namespace, e.Name, e.Spec.GetLabels(), orDefault(e.Spec.GetServiceAccount())})
	}
	for i := range snap.WorkloadGroups {
		g := &snap.WorkloadGroups[i]
		add(workload{g.Namespace, g.Name, g.Spec.GetMetadata().GetLabels(), orDefault(g.Spec.GetTemplate().GetServiceAccount())})
	}
	return p.work[namespace]
}

func isReplica(pod, of *snapshot.Pod) bool {
	return pod.Owner.Name != "" && pod.Owner == of.Owner && pod.Namespace == of.Namespace && pod.ServiceAccount == of.ServiceAccount &&
		maps.Equal(pod.Labels, of.Labels)
}

func orDefault(account string) string {
	if account == "" {
		return "default"
	}
	return account
}

// selecting is what a selector finds in a namespace; empty: in all.
type selecting struct {
	any   bool              // a workload has the labels
	seen  bool              // there is some workload where it looks, and all others would be here
	meant map[string]string // that a workload has and that may be meant; nil: none has
}

// selected looks for the workloads of a selector.
func (p *Pass) selected(namespace string, selector map[string]string) (out selecting) {
	key := fmt.Sprint(namespace, selector)
	if known, found := p.selections[key]; found {
		return known
	}
	defer func() { p.selections[key] = out }()
	if p.firstSelected(namespace, selector) != nil {
		return selecting{any: true, seen: true}
	}
	var previous map[string]string
	for _, w := range p.workloads(namespace) {
		showsNamespace := !inventory.IsGenerated(w.labels) && !p.madeElsewhere(w.namespace)
		out.seen = out.seen || showsNamespace
		if out.meant == nil && !maps.Equal(w.labels, previous) { // replicas are adjacent
			out.meant, previous = snapshot.NearLabels(w.labels, selector), w.labels
		}
	}
	return out
}

// waits reports a workload of a selector that has no pods now: a CronJob, or one scaled to zero.
func (p *Pass) waits(namespace string, selector map[string]string) bool {
	return slices.ContainsFunc(p.Mesh.Snapshot.Workloads, func(w snapshot.Workload) bool {
		return w.Namespace == namespace && w.Replicas == 0 && w.Owner.Name == "" && includes(w.PodLabels, selector)
	})
}

type namespacedLabel struct{ namespace, key string }

// workloadsByLabel returns the workloads of a namespace by the value of a label.
func (p *Pass) workloadsByLabel(label namespacedLabel) map[string][]workload {
	if p.labeled[label] == nil {
		byValue := map[string][]workload{}
		for _, w := range p.workloads(label.namespace) {
			if value, found := w.labels[label.key]; found {
				byValue[value] = append(byValue[value], w)
			}
		}
		p.labeled[label] = byValue
	}
	return p.labeled[label]
}

// firstSelected returns the first workload with the labels of a selector, or nil. The empty namespace has all workloads.
func (p *Pass) firstSelected(namespace string, selector map[string]string) *workload {
	workloads := p.workloads(namespace)
	for key, value := range selector {
		if labeled := p.workloadsByLabel(namespacedLabel{namespace, key})[value]; len(labeled) < len(workloads) {
			workloads = labeled
		}
	}
	keys := slices.Collect(maps.Keys(selector)) // ranging over the map for each workload costs more than the lookups
	for i := range workloads {
		if !slices.ContainsFunc(keys, func(key string) bool {
			value, found := workloads[i].labels[key]
			return !found || value != selector[key]
		}) {
			return &workloads[i]
		}
	}
	return nil
}

func includes(labels, selector map[string]string) bool {
	for key, value := range selector {
		if have, there := labels[key]; !there || have != value {
			return false
		}
	}
	return true
}

// judgeable reports that the input must have the workloads of a namespace: it is whole, or
// has some of them.
func (s selecting) judgeable(p *Pass) bool { return s.seen || s.meant != nil || p.whole() }
