// Package idle simulates the clients that have no running pod: CronJobs between runs, workloads at 0 replicas,
// and the pod templates of custom resources, such as Knative Services. Each gets one pod that is marked as Idle.
package idle

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const cronJob = "CronJob"

// Find lists the workloads of one cluster that are meant to have no pod now, and whose pod template is known.
func Find(s *snapshot.Snapshot) []snapshot.Workload {
	return slices.DeleteFunc(withoutPods(s), func(w snapshot.Workload) bool {
		isScaledToZero := w.Replicas == 0 && w.Kind != "Job" && w.Kind != "DaemonSet"
		return w.Template == nil || !isScaledToZero && !naming.RunsOnDemand(w.Kind)
	})
}

// FindAll also lists finished Jobs, workloads whose pods did not start, and workloads of which only the pod labels are known.
// Labels decide which Sidecar applies, but they are not enough to decide whether a policy allows a request.
func FindAll(s *snapshot.Snapshot) []snapshot.Workload {
	hasRevision := map[snapshot.Key]bool{}
	label := effect.OwnerLabels[effect.KnativeService]
	for i := range s.Pods {
		if pod := &s.Pods[i]; pod.Labels[label] != "" {
			hasRevision[snapshot.Key{Kind: effect.KnativeService, Namespace: pod.Namespace, Name: pod.Labels[label]}] = true
		}
	}
	return slices.DeleteFunc(withoutPods(s), func(w snapshot.Workload) bool { return hasRevision[w.Key()] })
}

func withoutPods(s *snapshot.Snapshot) (clients []snapshot.Workload) {
	if livecluster.IsUnread(s.Gaps, "Pod") {
		return nil
	}
	running := runningPods(s)
	var found []*snapshot.Workload // rows are large, so they are copied only once
	for i := range s.Workloads {
		w := &s.Workloads[i]
		ownerHasTemplate := w.Owner.Kind == cronJob || w.Kind == "ReplicaSet" && w.Owner.Kind != ""
		if !ownerHasTemplate && len(running[clientKey(w)]) == 0 && !w.Placeholder() && snapshot.Find(s.Istiods, w.Key()) == nil {
			found = append(found, w)
		}
	}
	clients = slices.Grow(clients, len(found))
	for _, w := range found {
		clients = append(clients, *w)
	}
	return append(clients, s.CustomWorkloads()...)
}

// runningPods groups pods by their workload.
func runningPods(s *snapshot.Snapshot) map[snapshot.Key][]*snapshot.Pod {
	pods := map[snapshot.Key][]*snapshot.Pod{}
	for i := range s.Pods {
		pod := &s.Pods[i]
		if len(pod.IPs) == 0 || pod.Phase == string(corev1.PodSucceeded) || pod.Phase == string(corev1.PodFailed) {
			continue
		}
		key := inventory.WorkloadOf(pod)
		if key.Kind == "Job" || key.Kind == "ReplicaSet" { // the name does not show its owner, as for a Job started by hand
			if w := snapshot.Find(s.Workloads, key); w != nil && (w.Owner.Kind == cronJob || w.Owner.Kind == "Deployment") {
				key = snapshot.Key{Kind: w.Owner.Kind, Namespace: w.Namespace, Name: w.Owner.Name}
			}
		}
		pods[key] = append(pods[key], pod)
	}
	return pods
}

// clientKey names a workload as its pods do. The ReplicaSet of a Rollout has the Rollout's key.
func clientKey(w *snapshot.Workload) snapshot.Key {
	return inventory.WorkloadOf(&snapshot.Pod{
		Meta:  snapshot.Meta{Namespace: w.Namespace, Labels: w.PodLabels, Provenance: w.Provenance},
		Owner: snapshot.OwnerRef{Kind: w.Kind, Name: w.Name},
	})
}

// MayBeRetired reports whether a pod simulates a workload that might never run again, such as a Deployment at 0 replicas.
func MayBeRetired(pod *snapshot.Pod) bool {
	return pod.Idle && !pod.ScalesFromZero && !naming.RunsOnDemand(inventory.WorkloadOf(pod).Kind)
}

// scalesFromZero reports whether KEDA starts a workload of a cluster.
func scalesFromZero(s *snapshot.Snapshot, w *snapshot.Workload) bool {
	return s.ScalesFromZero(inventory.KeyOf(w.Definition()))
}
