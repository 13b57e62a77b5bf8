package input

import (
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// dropUnmatchedCronJobPods removes the pod synthesized for a CronJob if the other side of a diff has
// the CronJob without that pod, as older snapshots do. The pod would look like a change.
func (m *Mesh) dropUnmatchedCronJobPods(other *Mesh) {
	if m.Snapshot == nil {
		return
	}
	var unmatched []snapshot.Key
	for i := range m.Snapshot.Pods {
		pod := &m.Snapshot.Pods[i]
		if kind, name := mesh.WorkloadOf(pod); pod.Assumed && !pod.Idle && kind == "CronJob" && other.lacksCronJobPod(name, pod) {
			unmatched = append(unmatched, pod.Key())
		}
	}
	if len(unmatched) > 0 {
		m.Snapshot = overlay.Apply(m.Snapshot, &load.Result{}, overlay.Options{Overrides: m.Snapshot.Overrides, Delete: unmatched})
	}
}

func (m *Mesh) lacksCronJobPod(name string, pod *snapshot.Pod) bool {
	if m.Snapshot == nil { // a saved report does not list workloads
		return m.Report.Find(pod.Namespace, pod.Name) == nil
	}
	cronJob := snapshot.Key{Kind: "CronJob", Namespace: pod.Namespace, Name: name}
	return snapshot.Find(m.Snapshot.Workloads, cronJob) != nil && snapshot.Find(m.Snapshot.Pods, pod.Key()) == nil
}
