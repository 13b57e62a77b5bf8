package overlay

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// AssumeReady returns two versions of a mesh in which the pods that are not ready in the base are ready.
// Otherwise, requests to those pods would fail on both sides, which hides any change that breaks them.
func AssumeReady(base, head *snapshot.Snapshot) (readyBase, readyHead *snapshot.Snapshot) {
	readyBase, readyHead = base, head
	for name, after := range head.Clusters() {
		before := base.In(name)
		pods := unreadyPods(before, after)
		if len(pods) == 0 {
			continue
		}
		was := withReadyPods(before, pods, name)
		is := new(*after)
		hasSamePods := isShared(before.Pods, after.Pods) && isShared(before.Workloads, after.Workloads)
		if hasSamePods && isShared(before.Slices, after.Slices) && isShared(before.Services, after.Services) {
			is.Pods, is.Slices = was.Pods, was.Slices // a comparison skips the tables that both sides share
		} else {
			is = withReadyPods(after, pods, name)
		}
		gap := readinessGap(before, pods)
		was.Gaps, is.Gaps = append(slices.Clip(before.Gaps), gap), append(slices.Clip(after.Gaps), gap)
		readyBase, readyHead = readyBase.WithCluster(name, was), readyHead.WithCluster(name, is)
	}
	return readyBase, readyHead
}

// readinessGap counts as an assumption about sizes only if a pod without an address adds a proxy or an endpoint.
func readinessGap(s *snapshot.Snapshot, pods map[snapshot.Key][]string) result.Gap {
	keys := slices.SortedFunc(maps.Keys(pods), snapshot.Key.Compare)
	added := slices.DeleteFunc(slices.Clone(keys), func(key snapshot.Key) bool {
		pod := snapshot.Find(s.Pods, key)
		return pod == nil || !lacksAddress(pod) || pod.Proxy == nil && !isSelected(s, pod)
	})
	if len(added) == 0 {
		return result.Gap{Kind: result.Assumed, Text: fmt.Sprintf(
			"Pods that are not ready, such as %s/%s, are assumed to become ready (%d in total).", keys[0].Namespace, keys[0].Name, len(keys))}
	}
	return result.Gap{Kind: result.Assumed, Counted: true, Text: fmt.Sprintf(
		"Unready pods are assumed to become ready, so the sizes include %s without an address, such as %s/%s.",
		textui.Count(len(added), "pod", "pods"), added[0].Namespace, added[0].Name)}
}

func isSelected(s *snapshot.Snapshot, pod *snapshot.Pod) bool {
	return slices.ContainsFunc(s.Services, func(svc snapshot.Config[*corev1.ServiceSpec]) bool {
		return svc.Namespace == pod.Namespace && snapshot.Selects(svc.Spec.Selector, pod.Labels)
	})
}

func isShared[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// unreadyPods returns the pods that are expected to become ready, with their addresses.
func unreadyPods(base, head *snapshot.Snapshot) map[snapshot.Key][]string {
	l, pods := &laying{base: base}, map[snapshot.Key][]string{}
	var pending []snapshot.Key
	add := func(pod *snapshot.Pod) {
		pods[pod.Key()] = pod.IPs
		if lacksAddress(pod) {
			pending = append(pending, pod.Key())
		}
	}
	for i := range base.Pods {
		pod := &base.Pods[i]
		if pod.Ready && !pod.Terminating || !l.willServe(pod) {
			continue
		}
		if other := snapshot.Find(head.Pods, pod.Key()); other != nil && other.Ready != pod.Ready && !other.Assumed {
			continue // its readiness is the change
		}
		add(pod)
	}
	if len(pods) > 0 && !isShared(base.Pods, head.Pods) {
		for _, pod := range unreadyReplacements(l, &laying{base: head}) {
			add(pod)
		}
	}
	// Synthesized pods are numbered from the start of this network, so its end is rarely in use.
	address, used := netip.MustParseAddr("10.247.255.254"), map[string]bool{}
	if len(pending) > 0 {
		for _, s := range []*snapshot.Snapshot{base, head} {
			for ip := range (&laying{base: s}).addresses {
				used[ip] = true
			}
		}
	}
	for _, key := range pending {
		for used[address.String()] {
			address = address.Prev()
		}
		pods[key], used[address.String()] = []string{address.String()}, true
	}
	return pods
}

// unreadyReplacements returns the new unready pods of the workloads that already had only unready ones. Their outage is not new.
func unreadyReplacements(before, after *laying) (pods []*snapshot.Pod) {
	wasReady := map[snapshot.Key]bool{} // has every workload with pods
	for i := range before.base.Pods {
		pod := &before.base.Pods[i]
		workload, _ := before.workloadOf(pod)
		wasReady[workload] = wasReady[workload] || pod.Ready
	}
	for i := range after.base.Pods {
		pod := &after.base.Pods[i]
		if pod.Ready || !after.willServe(pod) || snapshot.Find(before.base.Pods, pod.Key()) != nil {
			continue
		}
		workload, _ := after.workloadOf(pod)
		if ready, hadPods := wasReady[workload]; hadPods && !ready && workload.Name != "" {
			pods = append(pods, pod)
		}
	}
	return pods
}

// lacksAddress is also true for a pod that has ended, because another one can have its address now.
func lacksAddress(pod *snapshot.Pod) bool { return len(pod.IPs) == 0 || hasEnded(pod) }

// willServe reports whether an unready pod is expected to serve requests.
// A pod that is terminating or was evicted represents a missing replacement.
func (l *laying) willServe(pod *snapshot.Pod) bool {
	if pod.Assumed || pod.Owner.Kind == "Job" {
		return false
	}
	if !pod.Terminating && !hasEnded(pod) {
		return true
	}
	key, _ := l.workloadOf(pod)
	w := l.workload(key)
	return w != nil && w.Replicas > 0 && len(l.activePods(key)) == 0
}

func withReadyPods(s *snapshot.Snapshot, addresses map[snapshot.Key][]string, cluster string) *snapshot.Snapshot {
	current := &laying{base: s}
	addresses = maps.Clone(addresses)
	maps.DeleteFunc(addresses, func(key snapshot.Key, _ []string) bool { // the change can scale its workload to zero
		pod := snapshot.Find(s.Pods, key)
		return pod != nil && !pod.Assumed && !current.willServe(pod)
	})
	out := *s
	out.Pods, out.Slices = slices.Clone(s.Pods), slices.Clone(s.Slices)
	l := newLaying(&out, &load.Result{}, nil)
	enrollment := sync.OnceValue(func() *complete.Enrollment {
		return complete.NewEnrollment(newLaying(s, &load.Result{}, nil).input(), s.Overrides)
	})
	for key, ips := range addresses {
		pod := snapshot.Find(out.Pods, key)
		if pod == nil || pod.Assumed {
			continue
		}
		assumed := cmp.Or(pod.Annotations[snapshot.AssumedAnnotation], snapshot.AssumedReadiness)
		starts := lacksAddress(pod)
		if starts {
			assumed = "status"
			pod.IPs = ips
			l.movePod(pod)
		}
		pod.Ready, pod.Terminating, pod.Phase = true, false, string(corev1.PodRunning)
		pod.Annotations = labels.Merge(pod.Annotations, labels.Set{snapshot.AssumedAnnotation: assumed})
		if starts && pod.Proxy == nil { // the CNI plugin enrolls a pod only when it sets up its network
			markCaptured(pod, enrollment())
		}
	}
	isAffected := func(e snapshot.SliceEndpoint) bool {
		return addresses[snapshot.Key{Kind: e.TargetKind, Namespace: e.TargetNamespace, Name: e.TargetName}] != nil
	}
	for i := range out.Slices {
		slice := &out.Slices[i]
		if !slices.ContainsFunc(slice.Endpoints, isAffected) {
			continue
		}
		slice.Endpoints = slices.Clone(slice.Endpoints)
		for j := range slice.Endpoints {
			if e := &slice.Endpoints[j]; isAffected(*e) {
				e.Ready, e.Serving, e.Terminating = new(true), new(true), new(false)
			}
		}
	}
	l.services()
	out.Slices = l.withRemadeSlices().Slices
	out.MarkRemote(cluster)
	return &out
}
