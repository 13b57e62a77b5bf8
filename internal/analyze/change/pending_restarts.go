package change

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// Pods can await a restart because of an earlier change. The effects of that restart are not those of the change, so a running
// mesh is compared with a running one, and a restarted mesh with a restarted one.

// phase is the same change between two other meshes.
type phase struct {
	*Analysis
	head          *dataplane.Network
	before, after *audit.Computation
}

func predictPhase(base, head *snapshot.Snapshot, selected audit.Selection) (before, after *audit.Computation, err error) {
	before, err = audit.Compute(base, audit.Options{
		Select: selected, WithZtunnels: true, Details: true, SharedRoutes: true, BriefReasons: true, Messages: true, Head: head,
	})
	if err != nil {
		return nil, nil, err
	}
	after, err = before.Change(head, nil)
	return before, after, err
}

func (a *Analysis) newPhase(base, head *snapshot.Snapshot) (*phase, error) {
	before, after, err := predictPhase(base, head, a.options.Select)
	if err != nil {
		return nil, err
	}
	p := &phase{new(*a), a.newNetwork(after.Mesh(), after.Audit), before, after}
	p.edited = edits.Between(before, after)
	p.networks[reach.Base] = a.newNetwork(before.Mesh(), before.Audit)
	p.networks[reach.Base].Analyzer = a.networks[reach.Base].Analyzer
	p.head.ShareCaches(p.networks[reach.Base])
	return p, nil
}

// addRunningPhase is addOtherPhase for a base that shows some pods after their restart too.
func (a *Analysis) addRunningPhase(ctx context.Context, base, head Side) error {
	running := withRunningPods(base.Mesh.Snapshot, base.Running)
	p, err := a.newPhase(running, findRestarts(mesh.New(running), head.Mesh).meshBeforeRestart(running, head.Mesh.Snapshot))
	if err != nil {
		return err
	}
	a.usePushOf(p)
	a.networkBeforeRestart = p.head
	p.networkBeforeRestart = p.head
	findings, gaps, err := p.compare(ctx, p.head, withCauses, "tracing requests until the pods restart", reach.Options{Quiet: a.options.Quiet})
	a.doubts = p.doubts
	a.addPhaseGaps(append(gaps, result.Gap{Kind: result.Assumed, Text: "some pods await a restart because of an earlier change. " +
		"Their sizes are those after that restart, both before and after this change"}))
	a.mergePhases(findings, nil)
	return err
}

// usePushOf prices the change for the running proxies, because istiod pushes it before any pod restarts.
func (a *Analysis) usePushOf(running *phase) {
	d := a.diff()
	other := compareAudits(SideOf(running.before, ""), SideOf(running.after, ""), func() (Side, Side, error) {
		before, after, err := predictPhase(running.before.Mesh().Snapshot, running.after.Mesh().Snapshot, audit.Selection{})
		if err != nil {
			return Side{}, Side{}, err
		}
		return SideOf(before, ""), SideOf(after, ""), nil
	})
	isSameInput := func(x, y result.Input) bool { return x.Kind == y.Kind && x.Ref() == y.Ref() }
	if slices.EqualFunc(d.Inputs, other.Inputs, isSameInput) { // a push refers to inputs by their position
		other.Push.Later = d.Push.Later
		d.Push = other.Push
	}
}

// withRunningPods undoes the simulated restarts of a mesh. It keeps the readiness of its pods, which can be assumed.
func withRunningPods(restarted, running *snapshot.Snapshot) *snapshot.Snapshot {
	r := &restarts{}
	for name, cluster := range restarted.Clusters() {
		for i := range cluster.Pods {
			if pod := &cluster.Pods[i]; pod.Moved {
				r.waiting = append(r.waiting, waitingPod{running: snapshot.Find(running.In(name).Pods, pod.Key()), restarted: pod})
			}
		}
	}
	return r.meshBeforeRestart(running, restarted)
}

// addPendingRestarts adds the failures that the change causes only after the restarts that both meshes await.
func (a *Analysis) addPendingRestarts(ctx context.Context, base, head Side) error {
	if a.options.Blocks == nil || len(a.diff().Inputs) == 0 {
		return nil
	}
	pending := overlay.AfterPendingRestarts(base.Mesh.Snapshot, head.Mesh.Snapshot, revisionComparison(head))
	if pending == nil {
		if base.Running == nil {
			return nil
		}
		return a.checkNewEntries(ctx, a.networks[reach.Head], nil)
	}
	p, err := a.newPhase(pending.Base, pending.Head)
	if err != nil {
		return err
	}
	options := reach.Options{Quiet: a.options.Quiet}
	findings, gaps, err := p.compare(ctx, p.head, withCauses, "tracing requests after the pending restarts", options)
	if err != nil {
		return err
	}
	a.doubts = p.doubts
	a.addPhaseGaps(slices.DeleteFunc(gaps, func(g result.Gap) bool { return !g.Blocking() }))
	known := runningClients(a.findings)
	for _, f := range findings {
		hasRunningClient, isKnown := known[f.identity()]
		if isNew := !isKnown || !hasRunningClient && f.Callers > 0; isNew && a.options.Blocks(&f.CallChange) {
			f.After.Text += afterRestart
			a.findings = append(a.findings, f)
		}
	}
	slices.SortStableFunc(a.findings, func(x, y *finding) int { return slices.Compare(x.rank[:], y.rank[:]) })
	return a.checkNewEntries(ctx, p.head, pending.Settings)
}

// revisionComparison returns a test of whether two revisions differ in their settings or resources. It ignores their versions.
func revisionComparison(s Side) func(from, to string) bool {
	hasOwnResources := sync.OnceValue(func() sets.Set[string] { return revisions.WithOwnResources(s.Mesh.Snapshot) })
	differs := map[[2]string]bool{}
	return func(from, to string) bool {
		key := [2]string{from, to}
		if _, isKnown := differs[key]; !isKnown {
			differs[key] = hasOwnResources().HasAny(from, to) || haveOtherSettings(s, from, to)
		}
		return differs[key]
	}
}

func haveOtherSettings(s Side, from, to string) bool {
	views := map[string]*mesh.View{}
	for _, view := range s.Mesh.Views {
		views[view.Revision] = view
	}
	x, y := views[from], views[to]
	return x == nil || y == nil || len(differentFields(x, y))+len(differentFlags(flagsOf(s.Audit, x), flagsOf(s.Audit, y))) > 0
}

// checkNewEntries reports the hosts of new ServiceEntries that work only until the pending restarts. Without the change, their
// requests would fail then too, so no comparison of two restarted meshes shows this.
func (a *Analysis) checkNewEntries(ctx context.Context, restarted *dataplane.Network, settings map[snapshot.Key][]string) error {
	entries := a.newEntriesByHost()
	if len(entries) == 0 {
		return nil
	}
	p := *a
	p.edited = edits.List{}
	p.networks[reach.Base] = cmp.Or(a.networkBeforeRestart, a.networks[reach.Head])
	p.dependencies[reach.Base] = a.dependencies[reach.Head]
	p.networks[reach.Head] = p.networks[reach.Base] // so that the analysis does not take this comparison for the reported one
	findings, _, err := p.compare(ctx, restarted, withoutCauses, "checking new hosts after the pending restarts", reach.Options{
		Only: func(d *reach.Destination) bool { return !entries[d.Request.Host].IsZero() },
	})
	for _, f := range findings {
		isRouted := slices.ContainsFunc(f.Before.AnsweredBy, func(backend result.Answer) bool { return backend.Service != "" })
		if entry := entries[f.key.host]; f.Fate == broken && isRouted && !entry.IsZero() {
			client := snapshot.Key{Kind: "Pod", Namespace: f.From.Namespace, Name: f.From.Name}
			a.addPhaseGaps([]result.Gap{worksUntilRestart(entry, f, settings[client])})
		}
	}
	return err
}

func worksUntilRestart(entry result.Ref, f *finding, settings []string) result.Gap {
	awaited := "the settings of an earlier change"
	if len(settings) > 0 {
		awaited += " (" + strings.Join(settings, ", ") + ")"
	}
	return effect.Unknown("works-until-restart", entry,
		effect.Problem("requests to %s work only until the pods restart.", f.key.host).
			Explain("New pods get %s. The outcome is then: %s.", effect.Wording(awaited), effect.Wording(f.After.Text)).
			Next("Correct that earlier change, or make the ServiceEntry work with it."))
}

// newEntriesByHost returns the ServiceEntries of the hosts that only the head has, and for which no failure is reported.
func (a *Analysis) newEntriesByHost() map[string]result.Ref {
	entries := map[string]result.Ref{}
	for _, view := range a.networks[reach.Head].Mesh.Views {
		for _, svc := range view.Services {
			if svc.Entry != nil && !svc.Entry.Placeholder() {
				entries[svc.Host] = svc.Ref
			}
		}
	}
	for _, view := range a.networks[reach.Base].Mesh.Views {
		for _, svc := range view.Services {
			delete(entries, svc.Host)
		}
	}
	for _, f := range a.findings {
		if f.Fate == broken {
			delete(entries, f.key.host)
		}
	}
	return entries
}
