package idle

import (
	"reflect"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// RunPair is Run for both sides of a comparison. A client has the same address in both. The head gets a gap for each
// CronJob or custom resource that cannot be simulated.
func RunPair(base, head *snapshot.Snapshot, o Options) (newBase, newHead *snapshot.Snapshot) {
	before, after := endCurrentRuns(base.In(o.Cluster), head.In(o.Cluster), o.Cluster)
	gaps := slices.Concat(missingTemplateGaps(before, after), operatorLabelGaps(before, after))
	if len(gaps) > 0 {
		after = new(*after)
		after.Gaps = slices.Concat(after.Gaps, gaps)
	}
	base, head = base.WithCluster(o.Cluster, before), head.WithCluster(o.Cluster, after)
	sharedPods := isShared(before.Pods, after.Pods)
	inBase, scaledUp := comparableClients(before, after, gaps)
	inHead := inBase
	if !sharedPods || !isShared(before.Workloads, after.Workloads) || len(before.CustomWorkloads())+len(after.CustomWorkloads()) > 0 {
		var scaledDown []snapshot.Workload
		inHead, scaledDown = comparableClients(after, before, gaps)
		isRemoved := func(w snapshot.Workload) bool { return !scalesFromZero(after, &w) }
		inHead = append(inHead, slices.DeleteFunc(scaledDown, isRemoved)...)
	}
	inBase = slices.Concat(inBase, scaledUp)
	if len(inBase)+len(inHead) == 0 {
		return base, head
	}
	addresses := unusedAddresses(base, head)
	baseInjection, headInjection := o.injectionOf(base), o.injectionOf(head)
	// The head decides which clients will start again.
	synthesized := o.synthesize(baseInjection, inBase, after, addresses)
	base = o.add(base, inBase, synthesized)
	reusable := reflect.DeepEqual(inBase, inHead) && reflect.DeepEqual(baseInjection, headInjection)
	if !reusable {
		synthesized = o.synthesize(headInjection, inHead, after, addresses)
	}
	head = o.add(head, inHead, synthesized)
	if sharedPods && (reusable || reflect.DeepEqual(base.In(o.Cluster).Pods, head.In(o.Cluster).Pods)) {
		head.In(o.Cluster).Pods = base.In(o.Cluster).Pods // a comparison skips the tables that both sides share
	}
	return base, head
}

func isShared[T any](a, b []T) bool { return len(a) > 0 && len(a) == len(b) && &a[0] == &b[0] }

// comparableClients returns the clients that have no running pod in either mesh, and the workloads at 0 replicas that run in the other.
func comparableClients(s, other *snapshot.Snapshot, unchecked []result.Gap) (idle, scaled []snapshot.Workload) {
	clients := Find(s)
	if s.MentionsUnread || s.Running() { // its custom resources were not read
		for _, w := range other.CustomWorkloads() {
			if w.Kind == effect.KnativeService { // the Deployments of its revisions show which hosts it names today
				w.Mentions = nil
			}
			if !slices.ContainsFunc(clients, func(known snapshot.Workload) bool { return known.Key() == w.Key() }) {
				clients = append(clients, w)
			}
		}
	}
	if len(clients) == 0 {
		return nil, nil
	}
	running := runningPods(other)
	idle = slices.DeleteFunc(clients, func(w snapshot.Workload) bool {
		isUnchecked := slices.ContainsFunc(unchecked, func(g result.Gap) bool { return inventory.KeyOf(g.Object) == w.Key() })
		counterpart := snapshot.Find(other.Workloads, w.Key())
		lacksTemplate := counterpart != nil && counterpart.Template == nil && w.Owner.Kind != "" // as in an older snapshot
		runs := len(running[clientKey(&w)]) > 0
		if runs && !naming.RunsOnDemand(w.Kind) {
			scaled = append(scaled, w)
		}
		return isUnchecked || lacksTemplate || runs
	})
	return idle, scaled
}

// endCurrentRuns removes the pods of the CronJobs whose next run differs from them, or that have a pod on only one side.
func endCurrentRuns(base, head *snapshot.Snapshot, cluster string) (before, after *snapshot.Snapshot) {
	if !slices.ContainsFunc(head.Workloads, func(w snapshot.Workload) bool { return w.Kind == cronJob }) {
		return base, head
	}
	basePods, headPods := runningPods(base), runningPods(head)
	var inBase, inHead []*snapshot.Pod
	for i := range head.Workloads {
		w := &head.Workloads[i]
		old := snapshot.Find(base.Workloads, w.Key())
		if w.Kind != cronJob || old == nil || old.Template == nil || w.Template == nil {
			continue
		}
		a, b := basePods[w.Key()], headPods[w.Key()]
		podsShowChange := len(a) > 0 && len(b) > 0 && a[0].Assumed == b[0].Assumed && (a[0].Assumed || overlay.SameTemplate(old, w))
		if !podsShowChange {
			inBase, inHead = append(inBase, a...), append(inHead, b...)
		}
	}
	return deletePods(base, inBase, cluster), deletePods(head, inHead, cluster)
}

func deletePods(s *snapshot.Snapshot, pods []*snapshot.Pod, cluster string) *snapshot.Snapshot {
	if len(pods) == 0 {
		return s
	}
	options := overlay.Options{Overrides: s.Overrides}
	for _, pod := range pods {
		options.Delete = append(options.Delete, pod.Key())
	}
	out := overlay.Apply(s, &load.Result{}, options)
	out.MarkRemote(cluster)
	return out
}
