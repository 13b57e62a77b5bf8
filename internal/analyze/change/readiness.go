package change

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// readiness finds the requests that a change breaks only until some pods are ready. The compared meshes assume that they are.
type readiness struct {
	// down has, for each side, the workloads that have pods, but no ready one.
	down  [2]sets.Set[podOwner]
	hosts sets.Set[string]
}

// podOwner identifies the replicas that a trace represents by one of them.
type podOwner struct{ cluster, namespace, name string }

func ownerOf(pod *snapshot.Pod) podOwner {
	return podOwner{pod.Cluster, pod.Namespace, cmp.Or(pod.Owner.Name, pod.Name)}
}

// newReadiness takes the meshes as they were read. They are nil if no pod is assumed to become ready.
func newReadiness(asRead [2]*snapshot.Snapshot) *readiness {
	r := &readiness{hosts: sets.New[string]()}
	for side, snap := range asRead {
		if snap == nil {
			continue
		}
		ready, unready := sets.New[podOwner](), sets.New[podOwner]()
		for _, cluster := range snap.Clusters() {
			for i := range cluster.Pods {
				if pod := &cluster.Pods[i]; pod.Ready && !pod.Terminating {
					ready.Insert(ownerOf(pod))
				} else {
					unready.Insert(ownerOf(pod))
				}
			}
		}
		r.down[side] = unready.Difference(ready)
	}
	return r
}

// record notes a changed request if more of it goes to destinations without a ready pod.
func (r *readiness) record(d *reach.Difference) {
	if len(r.down[reach.Head]) == 0 {
		return
	}
	failedBefore := d.Before.Failed() + r.waitingShare(reach.Base, &d.Before)
	waits := r.waitingShare(reach.Head, &d.After)
	if waits > 0 && reach.CompareShares(d.After.Failed()+waits, failedBefore) > 0 {
		r.hosts.Insert(d.Destination.Name())
	}
}

// waitingShare returns the fraction of a request that succeeds only because pods are assumed to be ready.
func (r *readiness) waitingShare(side int, s *reach.Summary) (share float64) {
	waiting, served := map[dataplane.Backend]float64{}, sets.New[dataplane.Backend]()
	for i := range s.Paths {
		path := &s.Paths[i]
		needsUnreadyPod := slices.ContainsFunc(path.Steps, func(step *dataplane.Step) bool {
			at := step.Flow.At
			return at != nil && at != path.Steps[0].Flow.At && r.down[side].Has(ownerOf(at.Pod))
		})
		switch {
		case path.Outcome.Failed():
		case needsUnreadyPod:
			waiting[path.Backend()] += path.Share
		default:
			served.Insert(path.Backend())
		}
	}
	for backend, part := range waiting {
		if !served.Has(backend) {
			share += part
		}
	}
	return share
}

// recordServices notes the Services that keep only unready pods, as after a new selector. Their requests have the same routes.
func (r *readiness) recordServices(networks [2]*dataplane.Network) {
	base, head := networks[reach.Base], networks[reach.Head]
	namespaces := sets.New[string]()
	for owner := range r.down[reach.Head] {
		namespaces.Insert(owner.namespace)
	}
	isReadyIn := func(side int) func(*dataplane.Pod) bool {
		return func(pod *dataplane.Pod) bool { return !r.down[side].Has(ownerOf(pod.Pod)) }
	}
	for _, svc := range head.Services() {
		old := base.In(svc.Cluster).Service(svc.Namespace, svc.Name)
		if old == nil || !namespaces.Has(svc.Namespace) || svc.Spec.PublishNotReadyAddresses {
			continue
		}
		pods := head.Backends(svc)
		hasOnlyUnreadyPods := len(pods) > 0 && !slices.ContainsFunc(pods, isReadyIn(reach.Head))
		if hasOnlyUnreadyPods && slices.ContainsFunc(base.Backends(old), isReadyIn(reach.Base)) {
			r.hosts.Insert(head.Host(svc))
		}
	}
}

// warnOfUnreadyPods omits the hosts whose requests also fail once the pods are ready.
func (a *Analysis) warnOfUnreadyPods(d *result.Diff) {
	if len(a.readiness.down[reach.Head]) == 0 || !a.comparison.Searched() {
		return
	}
	a.readiness.recordServices(a.networks)
	hosts := a.readiness.hosts
	for i := range d.Calls {
		if c := &d.Calls[i]; c.Fate == broken {
			hosts.Delete(c.Host)
		}
	}
	if len(hosts) > 0 {
		text := "After this change, requests to " + textui.Examples(sets.List(hosts), namedInWarning) + " fail until their pods are ready."
		d.Warnings = append(d.Warnings, result.Warning{Text: text})
	}
}
