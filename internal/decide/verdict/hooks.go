package verdict

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// runHookPhases checks the mesh that remains after a deployment, and then each hook's Job beside the hooks that exist while it runs.
// It returns the report with the worst result.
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
		if job != "" {
			phase = phase.widened()
			phase.Select = audit.Selection{Pods: podsOfHookJob(job, phase.Select, base, head)}
			phase.Filter = "hook " + job
		}
		d, err := Run(ctx, base, head, phase)
		if err != nil {
			return nil, err
		}
		if worst == nil || o.rankOf(d) > o.rankOf(worst) {
			worst = d
		}
	}
	return worst, nil
}

// rankOf orders reports by their results. A passing report ranks higher if it shows accepted failures.
func (o Options) rankOf(d *result.Diff) int {
	switch outcome := o.resultOf(d); {
	case outcome == result.GateFailed:
		return 3
	case outcome == result.GateIncomplete:
		return 2
	case len(gate.Hosts(d, gate.Blocks(o.Conditions))) > 0:
		return 1
	}
	return 0
}

// podsOfHookJob returns the selected pods of a Job, as "namespace/name".
func podsOfHookJob(job string, selected audit.Selection, meshes ...*input.Mesh) map[string]bool {
	pods := map[string]bool{}
	for _, m := range meshes {
		if m.Snapshot == nil {
			continue
		}
		for i := range m.Snapshot.Pods {
			pod := &m.Snapshot.Pods[i]
			w := inventory.WorkloadOf(pod)
			isJob := (w.Kind == "Job" || w.Kind == "Pod") && render.IsHookJob(job, w.Name)
			if isJob && selected.Has(pod.Namespace, pod.Name, "job/"+w.Name) {
				pods[pod.Namespace+"/"+pod.Name] = true
			}
		}
	}
	return pods
}
