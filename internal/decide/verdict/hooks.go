package verdict

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// inWorstHookPhase compares the meshes that remain after a deployment, and then the meshes in which each hook's Job runs.
// The report with the worst result wins. Among equal ones, it prefers a report that has a Job.
func (o Options) inWorstHookPhase(ctx context.Context, read *input.Pair, next layer) (worst comparison, _ error) {
	if len(read.HookJobs) == 0 {
		return next(ctx, read)
	}
	for _, job := range slices.Concat([]string{""}, read.HookJobs) {
		phase, err := read.InHookPhase(ctx, render.HookPhase{Running: job, Finished: read.HookJobs})
		if err != nil {
			return worst, err
		}
		if job != "" && !hasHookJob(phase.Head, job) {
			continue
		}
		c, err := next(ctx, phase)
		if err != nil {
			return worst, err
		}
		c.hookJob = job
		if worst.report == nil || slices.Compare(o.rankOf(c.report), o.rankOf(worst.report)) >= 0 {
			worst = c
		}
	}
	return worst, nil
}

// rankOf orders reports by their results, and then by the hosts with failures, which can be accepted.
func (o Options) rankOf(d *result.Diff) []int {
	severity := slices.Index([]result.GateResult{result.GatePassed, result.GateIncomplete, result.GateFailed}, o.resultOf(d))
	return []int{severity, len(gate.Hosts(d, gate.Blocks(o.Conditions)))}
}

func hasHookJob(m *input.Mesh, job string) bool {
	return m.Snapshot != nil && slices.ContainsFunc(m.Snapshot.Pods, func(pod snapshot.Pod) bool {
		w := inventory.WorkloadOf(&pod)
		return (w.Kind == "Job" || w.Kind == "Pod") && render.IsHookJob(job, w.Name)
	})
}

// inheritedBy returns change.Options.Inherited: an address that a hook's Job gains together with an application is not the Job's need.
func (o Options) inheritedBy(head *input.Mesh) func(base, head *dependency.Index) []dependency.Record {
	if len(head.Hooks()) == 0 {
		return nil
	}
	isHook := func(c dependency.Client) bool {
		return slices.ContainsFunc(head.Hooks(), func(k snapshot.Key) bool { return k.Namespace == c.Namespace && k.Name == c.Name })
	}
	return func(base, head *dependency.Index) []dependency.Record {
		return append(dependency.Inherited(base, head, isHook), o.inherited...)
	}
}
