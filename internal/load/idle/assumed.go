package idle

import (
	"reflect"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Inject returns, for each revision of a mesh, the idle pods that its injector makes of some pods without an owner.
// The namespaces in unlabeled are injected unless their labels specify otherwise. A pod has the same address in every revision.
func Inject(revisions []*snapshot.Snapshot, templates []snapshot.Pod, unlabeled []string) [][]snapshot.Pod {
	clients := make([]snapshot.Workload, len(templates))
	for i := range templates {
		pod := &templates[i]
		clients[i] = snapshot.Workload{Meta: snapshot.Meta{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name}, PodLabels: pod.Labels}
	}
	o := Options{Inject: complete.Injection{Unlabelled: unlabeled}}
	addresses := unusedAddresses(revisions...)
	injected := make([][]snapshot.Pod, len(revisions))
	for i, m := range revisions {
		if i > 0 && reflect.DeepEqual(o.injectionOf(m), o.injectionOf(revisions[0])) {
			injected[i] = injected[0]
			continue
		}
		pods := o.synthesize(o.injectionOf(m), clients, m, addresses).Pods
		for j := range pods {
			pod := &pods[j]
			pod.Name = pod.Owner.Name
			pod.Owner = snapshot.OwnerRef{}
			pod.Generated = false
			pod.Provenance = nil
		}
		slices.SortFunc(pods, func(a, b snapshot.Pod) int { return a.Key().Compare(b.Key()) })
		injected[i] = pods
	}
	return injected
}
