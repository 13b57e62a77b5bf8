package input

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/complete"
	"github.com/mesh-audit/mesh-audit/audit/overlay"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

// addCustomClients gives the pod templates of custom resources a pod in both meshes, so that their requests are compared.
func (c *comparison) addCustomClients(base, head *Mesh) {
	if base.Snapshot == nil || head.Snapshot == nil {
		return
	}
	before, after := base.Snapshot.CustomWorkloads(), head.Snapshot.CustomWorkloads()
	if len(before)+len(after) == 0 {
		return
	}
	selectors, unchecked := slices.Concat(unmatchedSelectors(base.Snapshot), unmatchedSelectors(head.Snapshot)), map[snapshot.Key]bool{}
	for _, w := range slices.Concat(after, before) {
		if !unchecked[w.Key()] && dependsOnOperatorLabels(&w, selectors) {
			unchecked[w.Key()] = true
			head.addUncheckedClient(&w, false, "a NetworkPolicy or Sidecar might select labels that the operator adds to its pods")
		}
	}
	isUnchecked := func(w snapshot.Workload) bool { return unchecked[w.Key()] }
	before, after = slices.DeleteFunc(before, isUnchecked), slices.DeleteFunc(after, isUnchecked)
	addresses := unusedAddresses(base, head)
	base.Snapshot = c.runClients(base.Snapshot, slices.Concat(before, assumedIn(base.Snapshot, after)), addresses)
	head.Snapshot = c.runClients(head.Snapshot, slices.Concat(after, assumedIn(head.Snapshot, before)), addresses)
}

// assumedIn returns the workloads of the other mesh for a mesh whose custom resources were not read.
func assumedIn(s *snapshot.Snapshot, others []snapshot.Workload) []snapshot.Workload {
	if !s.MentionsUnread && !s.Running() {
		return nil
	}
	others = slices.Clone(others)
	for i := range others {
		if others[i].Kind == inventory.KnativeService { // the Deployments of its revisions show which hosts it names today
			others[i].Mentions = nil
		}
	}
	return others
}

// runClients adds the first workload with each key to a copy of a mesh, with a pod that never becomes an endpoint.
func (c *comparison) runClients(s *snapshot.Snapshot, workloads []snapshot.Workload, addresses *complete.Assigned) *snapshot.Snapshot {
	extended, added := *s, map[snapshot.Key]bool{}
	extended.Workloads = slices.Clone(s.Workloads)
	for _, w := range workloads {
		if !added[w.Key()] {
			added[w.Key()] = true
			extended.Workloads = append(extended.Workloads, w)
		}
	}
	slices.SortFunc(extended.Workloads, func(a, b snapshot.Workload) int { return a.Key().Compare(b.Key()) })
	out := overlay.RunCronJobs(&extended, added, overlay.Options{Overrides: s.Overrides, Inject: c.inject, Assigned: addresses})
	out.Gaps = s.Gaps
	return out
}
