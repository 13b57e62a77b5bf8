package input

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/overlay"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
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
	base.Snapshot = c.runClients(base.Snapshot, slices.Concat(before, assumedIn(base.Snapshot, after)))
	head.Snapshot = c.runClients(head.Snapshot, slices.Concat(after, assumedIn(head.Snapshot, before)))
}

// assumedIn returns the workloads of the other mesh for a mesh whose custom resources were not read.
func assumedIn(s *snapshot.Snapshot, others []snapshot.Workload) []snapshot.Workload {
	if !s.MentionsUnread && !s.Running() {
		return nil
	}
	others = slices.Clone(others)
	for i := range others {
		if others[i].Kind == "Service.serving.knative.dev" { // the Deployments of its revisions show which hosts it names today
			others[i].Mentions = nil
		}
	}
	return others
}

// runClients adds the first workload with each name. Its pod is synthesized like that of a CronJob, which never becomes an endpoint.
func (c *comparison) runClients(s *snapshot.Snapshot, workloads []snapshot.Workload) *snapshot.Snapshot {
	withJobs, all := *s, slices.Clone(s.Workloads)
	withJobs.Workloads = slices.Clone(s.Workloads)
	jobs, kinds := map[snapshot.Key]bool{}, map[snapshot.Key]string{}
	for _, w := range workloads {
		job := w
		job.Kind = "CronJob"
		if !jobs[job.Key()] && snapshot.Find(s.Workloads, job.Key()) == nil {
			jobs[job.Key()], kinds[job.Key()] = true, w.Kind
			withJobs.Workloads, all = append(withJobs.Workloads, job), append(all, w)
		}
	}
	out := overlay.RunCronJobs(&withJobs, jobs, overlay.Options{Overrides: s.Overrides, Inject: c.inject, Assigned: c.assigned})
	slices.SortFunc(all, func(a, b snapshot.Workload) int { return a.Key().Compare(b.Key()) })
	out.Workloads, out.Gaps = all, s.Gaps
	for job, pod := range cronJobPods(out) {
		if jobs[job] {
			pod.Owner = snapshot.OwnerRef{Kind: kinds[job], Name: job.Name}
		}
	}
	return out
}
