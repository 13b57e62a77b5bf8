package change

import (
	"context"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// A change that alters the proxies of new pods has two phases. The head shows the one after the restart; see overlay.Moved.
const (
	beforeRestart = ", until the pods restart"
	afterRestart  = ", after the pods restart"
)

// versionChange is the version that some proxies have after their restart, and the one that they run until then.
type versionChange struct {
	view               *mesh.View
	restarted, running mesh.Version
}

type versionChanges []versionChange

// onlyVersionChanges returns nil if the restart changes more than the version of a proxy.
func (r *restarts) onlyVersionChanges() (changes versionChanges) {
	for i := range r.waiting {
		p := &r.waiting[i]
		if !slices.Equal(p.effects, []result.RestartEffect{result.RestartChangesVersion}) {
			return nil
		}
		changes = lists.AppendNew(changes, versionChange{p.after.View, p.after.Version, p.before.Version})
	}
	return changes
}

// changesConfig reports whether the configuration that has been generated for the head can be different before the restart.
func (v versionChanges) changesConfig() bool {
	return slices.ContainsFunc(v, func(c versionChange) bool { return c.view.DistinguishedVersions(c.restarted, c.running) })
}

// changesOnlyReleases reports whether the proxies have the same configuration before the restart, but can apply it differently.
func (v versionChanges) changesOnlyReleases() bool {
	return !v.changesConfig() && slices.ContainsFunc(v, func(c versionChange) bool {
		return dataplane.EnvoyIn(c.restarted).Simulated() != dataplane.EnvoyIn(c.running).Simulated()
	})
}

// addOtherPhase compares the base with the mesh in which the change is applied, but no pod has restarted.
// If the proxies receive and accept the same configuration in both phases, it compares only the destinations for which
// the release of Envoy mattered.
func (a *Analysis) addOtherPhase(ctx context.Context, base, head Side, r *restarts) error {
	if base.Running != nil {
		return a.addRunningPhase(ctx, base, head)
	}
	if len(r.waiting) == 0 {
		return nil
	}
	changesRejections := func(c versionChange) bool {
		return a.networks[reach.Head].RejectionsDiffer(dataplane.EnvoyIn(c.restarted), dataplane.EnvoyIn(c.running))
	}
	options := reach.Options{Quiet: a.options.Quiet}
	switch versions := r.onlyVersionChanges(); {
	case !edits.NoShortcuts && a.keepsRunningMesh(head.Mesh, r):
		a.mergePhases(nil, nil)
		return nil
	case edits.NoShortcuts || versions == nil || versions.changesConfig():
		head.Audit = nil
	case !slices.ContainsFunc(versions, changesRejections):
		options.Only = a.comparison.ReleaseDependent()
		if options.Only == nil || !versions.changesOnlyReleases() {
			return nil
		}
	}
	network := a.newNetwork(mesh.New(r.meshBeforeRestart(base.Mesh.Snapshot, head.Mesh.Snapshot)), head.Audit)
	network.ShareCaches(a.networks[reach.Head])
	a.networkBeforeRestart = network
	findings, gaps, err := a.compare(ctx, network, withCauses, "tracing requests until the pods restart", options)
	a.addPhaseGaps(gaps)
	a.mergePhases(findings, options.Only)
	return err
}

func (a *Analysis) addPhaseGaps(gaps []result.Gap) {
	d := a.diff()
	for _, g := range gaps {
		if !slices.ContainsFunc(d.Gaps, func(k result.Gap) bool { return k.Object == g.Object && k.Text == g.Text }) {
			d.Gaps = append(d.Gaps, g)
		}
	}
}

// mergePhases adds the findings from before the restart, and marks those that only one phase has.
// isCompared selects the destinations that were compared before the restart. It is nil for all.
func (a *Analysis) mergePhases(earlier []*finding, isCompared func(*reach.Destination) bool) {
	before, after := runningClients(earlier), runningClients(a.findings)
	for _, f := range a.findings {
		isOnlyAfter := f.hasRunningClient() && !before[f.identity()]
		if isOnlyAfter && (isCompared == nil || isCompared(f.searched)) {
			f.After.Text += afterRestart
		}
	}
	for _, f := range earlier {
		if hasRunningClient, isKnown := after[f.identity()]; !isKnown || !hasRunningClient && f.Callers > 0 {
			f.After.Text += beforeRestart
			a.findings = append(a.findings, f)
		}
	}
	slices.SortStableFunc(a.findings, func(x, y *finding) int { return slices.Compare(x.rank[:], y.rank[:]) })
}

// hasRunningClient is false if a finding has only idle clients. They show at once what running pods show only after a restart.
func (f *finding) hasRunningClient() bool { return f.Callers > 0 || f.IdleCallers == 0 }

func runningClients(findings []*finding) map[findingKey]bool {
	hasRunningClient := map[findingKey]bool{}
	for _, f := range findings {
		hasRunningClient[f.identity()] = hasRunningClient[f.identity()] || f.hasRunningClient()
	}
	return hasRunningClient
}

// identity is the same for a finding of both phases, even if its causes differ.
func (f *finding) identity() findingKey {
	key := f.key
	key.causes = ""
	return key
}

// keepsRunningMesh reports whether the change edits only tags and injection labels that affect no running proxy.
// The state before the restart then equals the base, which saves a third prediction and its traces.
func (a *Analysis) keepsRunningMesh(head *mesh.Mesh, r *restarts) bool {
	startsOnApply := slices.ContainsFunc(a.diff().RevisionMoves, func(m result.RevisionMove) bool { return m.Starts == result.MoveOnApply })
	mayLoseGateway := func(p waitingPod) bool { return p.moves && dropsGateways(p.before) }
	if r.hasImmediate || startsOnApply || slices.ContainsFunc(r.waiting, mayLoseGateway) {
		return false
	}
	discoversByLabel := slices.ContainsFunc(head.Views, func(v *mesh.View) bool { return len(v.Config.GetDiscoverySelectors()) > 0 })
	isOtherField := func(f result.FieldChange) bool { return !effect.IsInjectionLabel(f) }
	return !slices.ContainsFunc(a.diff().Inputs, func(in result.Input) bool {
		switch ref := in.Ref(); ref.Kind {
		case "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration":
			return false
		case "Service", "EndpointSlice":
			return !strings.HasPrefix(ref.Name, revisions.TagService)
		case "Namespace":
			return discoversByLabel || len(in.Fields) == 0 || slices.ContainsFunc(in.Fields, isOtherField)
		}
		return true
	})
}
