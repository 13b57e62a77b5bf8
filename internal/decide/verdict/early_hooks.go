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
	addresses := sync.OnceValue(func() jobAddresses { return addressesOfJobs(read) })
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
		failures := slices.DeleteFunc(slices.Clone(early.report.Calls), func(c result.CallChange) bool { return !failsForJob(&c, job.Pattern) })
		for _, c := range failures {
			isKnown := slices.ContainsFunc(d.Calls, func(known result.CallChange) bool { return isSameFailure(&known, &c) })
			if isKnown || c.Fate == result.CallUnreachable && addresses().mayBeUnused(job, c.Host, failures) {
				continue
			}
			adoptCall(d, early.report, c)
			d.OutsideStep = "The hook " + path.Base(c.From.Workload) + " runs before the other resources of its release are applied. " +
				"If this change has the resources that it needs, merge those first, or make them hooks too."
		}
	}
	return nil
}

// jobAddresses are the addresses of the early Jobs. See dependency.Inherited.
type jobAddresses struct{ all, inherited []dependency.Record }

func addressesOfJobs(read *input.Pair) jobAddresses {
	isJob := func(client dependency.Client) bool {
		return slices.ContainsFunc(read.EarlyJobs, func(job render.EarlyJob) bool { return render.IsHookJob(job.Pattern, client.Name) })
	}
	base, head := dependency.New(mesh.New(read.Base.Snapshot), nil), dependency.New(mesh.New(read.Head.Snapshot), nil)
	all := slices.DeleteFunc(head.NamedOrShared(), func(r dependency.Record) bool { return !isJob(r.Client) })
	return jobAddresses{all, dependency.Inherited(base, head, isJob)}
}

// mayBeUnused reports whether a Job might have a new host only because its chart gives every container the same variables.
// A release's first Job needs at least one of its addresses.
func (a jobAddresses) mayBeUnused(job render.EarlyJob, host string, failures []result.CallChange) bool {
	works := func(r dependency.Record) bool {
		fails := slices.ContainsFunc(failures, func(c result.CallChange) bool { return c.Host == r.Host })
		return !fails && render.IsHookJob(job.Pattern, r.Client.Name)
	}
	if job.IsFirst && !slices.ContainsFunc(a.all, works) {
		return false
	}
	isAddress := func(r dependency.Record) bool { return r.Host == host && render.IsHookJob(job.Pattern, r.Client.Name) }
	return job.IsNewRelease || slices.ContainsFunc(a.inherited, isAddress)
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
