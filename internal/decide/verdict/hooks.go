package verdict

import (
	"cmp"
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// runHookPhases checks the mesh that remains after a deployment, and then the mesh in which each hook's Job runs.
// It returns the report with the worst result. Among equal ones, it prefers a report that has a Job.
func (o Options) runHookPhases(ctx context.Context) (worst *result.Diff, _ error) {
	jobs := o.Sides.Rendering.HookJobs
	for _, job := range slices.Concat([]string{""}, jobs) {
		phase := o
		phase.Sides = new(*o.Sides)
		phase.Sides.Rendering.HookPhase = render.HookPhase{Running: job, Finished: jobs}
		base, head, err := phase.Sides.Read(ctx)
		if err != nil {
			return nil, err
		}
		if job != "" && !hasHookJob(head, job) {
			continue
		}
		d, err := Run(ctx, base, cmp.Or(repaired(head, o.repair), head), phase)
		if err != nil {
			return nil, err
		}
		if job != "" {
			text := "This report shows the mesh while the hook " + job + " runs. It includes the hooks that are deleted afterward."
			d.Warnings = append(d.Warnings, result.Warning{Text: text})
		}
		if worst == nil || slices.Compare(o.rankOf(d), o.rankOf(worst)) >= 0 {
			worst = d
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
