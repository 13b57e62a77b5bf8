package verdict

import (
	"context"
	"errors"
	"path"
	"slices"
	"sync"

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
	o.skipsLint = true
	o.hidesOrder = true
	inherited := sync.OnceValue(func() []dependency.Record { return inheritedByJobs(read) })
	for _, job := range read.EarlyJobs {
		phase, err := read.InHookPhase(ctx, render.HookPhase{Running: job, Finished: read.HookJobs, IsEarly: true})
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
			if !failsForJob(&c, job) || slices.ContainsFunc(d.Calls, func(known result.CallChange) bool { return isSameFailure(&known, &c) }) {
				continue
			}
			isAddress := func(r dependency.Record) bool { return r.Host == c.Host && render.IsHookJob(job, r.Client.Name) }
			if c.Fate == result.CallUnreachable && slices.ContainsFunc(inherited(), isAddress) {
				continue
			}
			adoptCall(d, early.report, c)
			d.OutsideStep = "The hook " + path.Base(c.From.Workload) + " runs before the other resources of its release are applied. " +
				"If this change has the resources that it needs, merge those first, or make them hooks too."
		}
	}
	return nil
}

func inheritedByJobs(read *input.Pair) []dependency.Record {
	isJob := func(client dependency.Client) bool {
		return slices.ContainsFunc(read.EarlyJobs, func(job string) bool { return render.IsHookJob(job, client.Name) })
	}
	base, head := mesh.New(read.Base.Snapshot), mesh.New(read.Head.Snapshot)
	return dependency.Inherited(dependency.New(base, nil), dependency.New(head, nil), isJob)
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
