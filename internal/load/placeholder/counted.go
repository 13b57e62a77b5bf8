package placeholder

import (
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
)

// Counted returns one side of a comparison without the servers that only the comparison assumes, and without assumed sidecars.
// Its proxies have the sizes that the scope command reports. Counted returns s itself if there are no such servers.
func Counted(s *snapshot.Snapshot) *snapshot.Snapshot {
	isUncounted := func(entry snapshot.Config[*networking.WorkloadEntry]) bool {
		return entry.Placeholder() && entry.Labels[unseen.ServerLabel]+entry.Labels[unseen.ComparisonLabel] != ""
	}
	servers := map[snapshot.Key]bool{}
	for _, entry := range s.WorkloadEntries {
		if isUncounted(entry) {
			servers[serviceKey(entry.Namespace, entry.Name)] = true
		}
	}
	if len(servers) == 0 {
		return s
	}
	out := *s
	out.WorkloadEntries = slices.DeleteFunc(slices.Clone(s.WorkloadEntries), isUncounted)
	out.Services = slices.DeleteFunc(slices.Clone(s.Services), func(svc snapshot.Config[*corev1.ServiceSpec]) bool {
		return svc.Placeholder() && servers[svc.Key()]
	})
	out.Slices = slices.DeleteFunc(slices.Clone(s.Slices), func(slice snapshot.EndpointSlice) bool {
		return slice.Placeholder() && servers[serviceKey(slice.Namespace, slice.Service)]
	})
	out.Pods = slices.DeleteFunc(slices.Clone(s.Pods), func(pod snapshot.Pod) bool { return unseen.IsSidecar(&pod) })
	return &out
}

// MarkComparisonServices sets OnlyInComparison for the services of a snapshot's prediction.
func MarkComparisonServices(s *snapshot.Snapshot, services []result.Service) {
	isMarked := map[snapshot.Key]bool{}
	for i := range s.WorkloadEntries {
		if entry := &s.WorkloadEntries[i]; entry.Placeholder() && entry.Labels[unseen.ComparisonLabel] != "" {
			key := serviceKey(entry.Namespace, entry.Name)
			service := snapshot.Find(s.Services, key)
			isMarked[key] = service != nil && service.Placeholder()
		}
	}
	for i := range services {
		ref := services[i].Ref
		services[i].OnlyInComparison = isMarked[snapshot.Key{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}]
	}
}
