package input

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/complete"
	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/overlay"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// addIdleClients gives a CronJob a pod in both meshes unless its existing pods already show the change. It records a gap
// for each workload without pods that cannot be simulated.
func (c *comparison) addIdleClients(base, head *Mesh) {
	if base.Snapshot == nil || head.Snapshot == nil {
		return
	}
	jobs, before, after := map[snapshot.Key]bool{}, cronJobPods(base.Snapshot), cronJobPods(head.Snapshot)
	for i := range head.Snapshot.Workloads {
		w := &head.Snapshot.Workloads[i]
		old, a, b := snapshot.Find(base.Snapshot.Workloads, w.Key()), before[w.Key()], after[w.Key()]
		switch {
		case old == nil, a != nil && b != nil && a.Assumed && b.Assumed:
		case w.Kind == "CronJob" && (old.Template == nil || w.Template == nil):
			edited := !maps.Equal(old.PodLabels, w.PodLabels) || w.Template != nil && namesUnusedAccount(head.Snapshot, w.Namespace)
			head.addUncheckedClient(w, edited, "the snapshot is from an earlier mesh-audit release, "+
				"which did not save the CronJob's pod template. Take a new snapshot")
		case w.Kind == "CronJob":
			if a == nil || b == nil || a.Assumed != b.Assumed || !overlay.SameTemplate(old, w) {
				jobs[w.Key()] = true
			}
		case (w.Kind == "Deployment" || w.Kind == "StatefulSet") && old.Replicas+w.Replicas == 0 && accountOf(old) != accountOf(w):
			head.addUncheckedClient(w, true, "the workload's service account changes. mesh-audit cannot check whether the workload's requests are "+
				"still allowed, because it has 0 replicas")
		}
	}
	if len(jobs) == 0 {
		return
	}
	addresses := unusedAddresses(base, head)
	for _, m := range []*Mesh{base, head} {
		m.Snapshot = overlay.RunCronJobs(m.Snapshot, jobs,
			overlay.Options{Overrides: m.Snapshot.Overrides, Inject: c.inject, Assigned: addresses})
	}
}

// unusedAddresses gives a pod that is added to several meshes the same address in each, which none of them uses yet.
func unusedAddresses(meshes ...*Mesh) *complete.Assigned {
	addresses := complete.NewAssigned()
	for _, m := range meshes {
		for i := range m.Snapshot.Pods {
			addresses.Reserve(m.Snapshot.Pods[i].IPs...)
		}
	}
	return addresses
}

func (m *Mesh) addUncheckedClient(w *snapshot.Workload, blocks bool, reason string) {
	gap := result.Gap{Kind: result.Unmodelled, Code: "unchecked-client", Object: w.Ref(), Beside: true,
		Text: "requests from " + w.Kind + " " + w.Namespace + "/" + w.Name + " are not checked: " + reason}
	if blocks {
		gap.Blocks = result.BlocksRequests
	}
	m.Snapshot.Gaps = append(slices.Clip(m.Snapshot.Gaps), gap)
}

// cronJobPods returns a running pod for each CronJob that has one.
func cronJobPods(s *snapshot.Snapshot) map[snapshot.Key]*snapshot.Pod {
	pods := map[snapshot.Key]*snapshot.Pod{}
	for i := range s.Pods {
		if pod := &s.Pods[i]; pod.Owner.Kind == "Job" && (pod.Phase == "" || pod.Phase == string(corev1.PodRunning)) {
			if kind, name := mesh.WorkloadOf(pod); kind == "CronJob" {
				pods[snapshot.Key{Kind: kind, Namespace: pod.Namespace, Name: name}] = pod
			}
		}
	}
	return pods
}

func accountOf(w *snapshot.Workload) string {
	if w.Template == nil {
		return ""
	}
	return cmp.Or(w.Template.ServiceAccount, "default")
}

// namesUnusedAccount reports whether a policy names a service account of a namespace that no known workload uses.
// A CronJob whose previous template is unknown may have used that account.
func namesUnusedAccount(s *snapshot.Snapshot, namespace string) bool {
	unused := func(principal string) bool {
		_, account, found := strings.Cut(principal, "/ns/"+namespace+"/sa/")
		return found && !strings.Contains(account, "*") &&
			!slices.ContainsFunc(s.Workloads, func(w snapshot.Workload) bool { return w.Namespace == namespace && accountOf(&w) == account }) &&
			!slices.ContainsFunc(s.Pods, func(p snapshot.Pod) bool {
				return p.Namespace == namespace && p.ServiceAccount == account && p.Owner.Kind != "Job"
			})
	}
	for i := range s.AuthorizationPolicies {
		for _, rule := range s.AuthorizationPolicies[i].Spec.GetRules() {
			for _, from := range rule.GetFrom() {
				if slices.ContainsFunc(from.GetSource().GetPrincipals(), unused) {
					return true
				}
			}
		}
	}
	return false
}

// dropUnmatchedCronJobPods removes the pod synthesized for a CronJob if the other side of a diff has
// the CronJob without that pod, as older snapshots do. The pod would look like a change.
func (m *Mesh) dropUnmatchedCronJobPods(other *Mesh) {
	if m.Snapshot == nil {
		return
	}
	var unmatched []snapshot.Key
	for i := range m.Snapshot.Pods {
		pod := &m.Snapshot.Pods[i]
		if kind, name := mesh.WorkloadOf(pod); pod.Assumed && kind == "CronJob" && other.lacksCronJobPod(name, pod) {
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
