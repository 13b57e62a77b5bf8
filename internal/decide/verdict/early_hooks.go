package verdict

import (
	"context"
	"errors"
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// addEarlyFailures adds the requests of each early hook that fail because the release's ordinary resources are not applied yet.
// The failures of other clients at that moment end with the deployment, so they do not count.
func (o Options) addEarlyFailures(ctx context.Context, read *input.Pair, d *result.Diff) error {
	if len(read.EarlyJobs) == 0 {
		return nil
	}
	o.skipsLint = true
	o.hidesOrder = true
	if inherited := o.inheritedBy(read.Head); inherited != nil && read.HasSnapshots() { // the applications are not updated yet
		o.inherited = inherited(dependency.New(mesh.New(read.Base.Snapshot), nil), dependency.New(mesh.New(read.Head.Snapshot), nil))
	}
	for _, job := range o.affectedEarlyJobs(read) {
		phase, err := read.InHookPhase(ctx, render.HookPhase{Running: job.Pattern, Finished: read.HookJobs, IsEarly: true})
		if err != nil {
			return err
		}
		early, err := o.whenReady(ctx, phase)
		if errors.Is(err, ErrNoProxy) {
			continue
		} else if err != nil {
			return err
		}
		for _, c := range early.report.Calls {
			isKnown := slices.ContainsFunc(d.Calls, func(known result.CallChange) bool { return isSameFailure(&known, &c) })
			if isKnown || !failsForJob(&c, job.Pattern) {
				continue
			}
			adoptCall(d, early.report, c)
			d.OutsideStep = "The hook " + path.Base(c.From.Workload) + " runs before the other resources of its release are applied. " +
				"If this change has the resources that it needs, merge those first, or make them hooks too."
		}
	}
	return nil
}

// failsForJob reports a failing request that a hook's Job is known to send.
func failsForJob(c *result.CallChange, job string) bool {
	fails := c.Fate == result.CallUnreachable || c.Fate == result.CallFails
	return fails && len(c.KnownClients) > 0 && render.IsHookJob(job, path.Base(c.From.Workload))
}

func isSameFailure(a, b *result.CallChange) bool {
	return !a.After.Works && a.Host == b.Host && a.Call.Port == b.Call.Port && a.From == b.From
}

// adoptCall adds a request from another report of the same change, whose clients and edits have other IDs.
func adoptCall(d, other *result.Diff, c result.CallChange) {
	group := other.ClientsByGroup()[c.ClientGroup]
	c.ClientGroup = reach.NewClientGroups(d).ID(&reach.Names{All: group.Clients, Patterns: group.Patterns, Except: group.Except})
	var causes []string
	for _, cause := range other.Inputs {
		isSame := func(in result.Input) bool { return inventory.KeyOf(in.Ref()) == inventory.KeyOf(cause.Ref()) }
		if i := slices.IndexFunc(d.Inputs, isSame); i >= 0 && slices.Contains(c.Causes, cause.ID) {
			causes = append(causes, d.Inputs[i].ID)
		}
	}
	c.Causes, c.Suspects = causes, causes
	d.Calls = append(d.Calls, c)
}
