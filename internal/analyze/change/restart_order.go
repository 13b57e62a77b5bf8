package change

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// checkRestartOrder handles a change that replaces sidecars with ztunnel. Pods restart after the resources are applied, and in
// any order, so a client and its server can each still have a sidecar. It sets d.Order.Unsafe if such a state is harmful.
func (a *Analysis) checkRestartOrder(ctx context.Context, d *result.Diff) error {
	base, head := a.networks[reach.Base], a.networks[reach.Head]
	numbers := map[string]uint{} // of the workloads that move
	sidecars := map[*dataplane.Pod]*dataplane.Pod{}
	for _, pod := range head.Pods() {
		if !pod.Ambient || pod.Idle || pod.Cluster != "" || !base.Pod(pod.Source()).HasProxy() {
			continue
		}
		sidecars[pod] = base.Pod(pod.Source())
		if _, isNumbered := numbers[workloadName(pod)]; !isNumbered {
			numbers[workloadName(pod)] = uint(len(numbers))
		}
	}
	if len(numbers) == 0 || d.Order.Unsafe != "" || d.Summary.Proxies > maxOrderProxies {
		return nil
	}
	check := &stateCheck{Analysis: a, ignores: a.isUnobservedSelfRequest}
	for _, isWaiting := range restartStates(uint(len(numbers))) {
		state := *head.Mesh.Snapshot
		state.Pods = slices.Clone(state.Pods)
		for pod, before := range sidecars {
			row := snapshot.Find(state.Pods, pod.Key())
			if row != nil && isWaiting(numbers[workloadName(pod)]) {
				*row = *before.Pod
				row.Name = pod.Name // the endpoints refer to the pod's name and address
				row.IPs = pod.IPs
			}
		}
		check.isSafe(ctx, mesh.New(&state))
		if check.example != "" {
			d.Order.Unsafe = "pods keep their sidecars until they restart, and sidecars bypass waypoints. " + check.example +
				" To get a migration in safe steps, run kubectl mesh-audit suggest --ambient."
			break
		}
	}
	return check.err
}

// isUnobservedSelfRequest reports requests that only the versions behind a Service would send to that Service.
// Like the replicas of one workload, they cannot all restart after each other.
func (a *Analysis) isUnobservedSelfRequest(f *finding) bool {
	base := a.networks[reach.Base]
	var backends []string
	for _, view := range base.Mesh.Views {
		for _, model := range view.ServicesByHost(f.key.host) {
			if svc := base.Service(model.Namespace, model.Name); svc != nil {
				for _, pod := range base.Backends(svc) {
					backends = append(backends, reach.WorkloadName(pod))
				}
			}
		}
	}
	isOther := func(client string) bool { return !slices.Contains(backends, client) }
	return !f.Seen && len(backends) > 0 && !slices.ContainsFunc(f.names.All, isOther)
}

// restartStates returns sets of workloads that still have their sidecars. Two different numbers differ in some bit,
// so each pair of workloads appears in both orders of restarting.
func restartStates(workloads uint) []func(number uint) bool {
	states := []func(uint) bool{func(uint) bool { return true }}
	for bit := uint(1); bit < workloads; bit <<= 1 {
		states = append(states, func(n uint) bool { return n&bit == 0 }, func(n uint) bool { return n&bit != 0 })
	}
	return states
}
