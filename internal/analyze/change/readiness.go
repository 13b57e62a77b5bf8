package change

import (
	"context"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// Check describes what decides the result of a comparison.
type Check struct {
	// Blocks reports whether a changed request can keep the check from passing.
	Blocks func(*result.CallChange) bool
	// OnlyRequests is false if lint findings, the rollout order or the proxy configuration, apart from its size, also matter.
	OnlyRequests bool
}

// Dependence says what can be different once all pods are ready.
type Dependence struct {
	Check bool // the problems that the Check finds
	Sizes bool // the growth of the proxy configuration; unknown if Check is true
}

// readySnapshots returns both meshes after their unready pods have become ready, if that can matter to a check.
func (a *Analysis) readySnapshots() (ready [2]*snapshot.Snapshot, hasUnready bool) {
	base, head := a.networks[reach.Base].Mesh.Snapshot, a.networks[reach.Head].Mesh.Snapshot
	current := [2]*snapshot.Snapshot{base, head}
	if a.options.check == nil || a.dependsOnReadiness || !a.comparison.Searched() {
		return current, false
	}
	ready[reach.Base], ready[reach.Head] = overlay.AssumeReady(base, head)
	return ready, ready != current
}

// findUnreadyBackends sets dependsOnReadiness if tracing requests cannot show all that the pods change.
func (a *Analysis) findUnreadyBackends(ready [2]*snapshot.Snapshot) *backends {
	b := newBackends()
	hasNewProxy := false
	for side, network := range a.networks {
		for _, pod := range unreadyPods(network.Mesh.Snapshot, ready[side]) {
			b.addPod(network, pod)
			hasNewProxy = hasNewProxy || pod.Proxy != nil && !isConnected(pod)
		}
	}
	a.addDependents(b)
	a.sizesDependOnReadiness = hasNewProxy || a.editsConcern(b, false)
	a.dependsOnReadiness = a.sizesDependOnReadiness
	if a.options.check.OnlyRequests {
		a.dependsOnReadiness = a.editsConcern(b, true)
	}
	return b
}

// unreadyPods returns the pods of a mesh that overlay.AssumeReady has changed.
func unreadyPods(current, ready *snapshot.Snapshot) (pods []*snapshot.Pod) {
	for name, cluster := range current.Clusters() {
		for i := range cluster.Pods {
			pod := &cluster.Pods[i]
			if pod.Ready && !pod.Terminating {
				continue
			}
			if recovered := snapshot.Find(ready.In(name).Pods, pod.Key()); recovered != nil && recovered.Ready && !recovered.Terminating {
				pods = append(pods, pod)
			}
		}
	}
	return pods
}

func isConnected(pod *snapshot.Pod) bool { return len(pod.IPs) > 0 && !pod.Terminating }

// editsConcern reports whether the change edits the unready pods' own namespace or hosts, or the whole mesh.
// Many checks other than tracing read such edits. Sidecars, HTTP routes and security policies matter only through requests.
func (a *Analysis) editsConcern(b *backends, onlyRequests bool) bool {
	isTraced := map[string]bool{} // by input
	for _, in := range a.edits() {
		ref := in.Ref()
		affectsOnlyRequests := ref.Kind == "Sidecar" || edits.KeptBy[ref.Kind].Has(edits.Topology|edits.Routes)
		isTraced[in.ID] = affectsOnlyRequests && onlyRequests
		isNear := b.namespaces[ref.Namespace] || ref.Namespace == ""
		if isSetting(&in) || isNear && !isTraced[in.ID] && edits.KeptBy[ref.Kind] != edits.ByRoute {
			return true
		}
	}
	for i := range a.diff().Changes {
		c := &a.diff().Changes[i]
		needsMore := len(c.Inputs) == 0 || slices.ContainsFunc(c.Inputs, func(id string) bool { return !isTraced[id] })
		if needsMore && (c.Folded != nil || b.areNamedBy(c)) {
			return true
		}
	}
	return false
}

// movesToEmptyService reports whether more requests go to a Service that has endpoints only in the trial.
// They work there, but fail if the unready pods merely become ready.
func movesToEmptyService(f *finding, empty emptyServices) bool {
	return slices.ContainsFunc(f.After.AnsweredBy, func(after result.Answer) bool {
		earlierShare := 0.0
		for _, before := range f.Before.AnsweredBy {
			if before.Service == after.Service && (after.Subset == "" || before.Subset == after.Subset) {
				earlierShare += before.Weight
			}
		}
		return empty.has(after.Service) && (earlierShare == 0 || increased(earlierShare, after.Weight))
	})
}

// differsOnceReady reports whether a trial has other findings or gaps that can decide the check.
func (a *Analysis) differsOnceReady(
	ctx context.Context, trial *Analysis, skippedHosts map[string]bool, findings []*finding, gaps []result.Gap,
) (bool, error) {
	deciding := func(all []*finding) map[findingKey][2]int {
		sizes := map[findingKey][2]int{}
		for _, f := range all {
			if !skippedHosts[f.key.host] && a.options.check.Blocks(&f.CallChange) {
				sizes[f.key] = [2]int{f.Alike, f.Callers + f.IdleCallers}
			}
		}
		return sizes
	}
	report := *a.diff()
	report.Gaps = gaps
	report.Warnings = nil
	trial.addCoverageGaps(&report)
	isIncomplete := slices.ContainsFunc(report.Gaps, func(g result.Gap) bool { return g.Blocking() })
	if isIncomplete || !maps.Equal(deciding(a.findings), deciding(findings)) {
		return true, nil
	}
	if !a.options.check.Blocks(&result.CallChange{Fate: result.CallUnreachable, Declaration: &result.Declaration{}}) {
		return false, nil
	}
	unreachable, err := trial.findUnreachable(ctx, a.dependencies[reach.Base], a.dependencies[reach.Head])
	return len(unreachable) > 0, err
}
