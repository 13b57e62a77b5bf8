package migration

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/diff"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// verifier compares the states of drafts with the current mesh.
type verifier struct {
	*survey
	original *snapshot.Snapshot
	base     *audit.Computation // of original; nil until it is needed
	failures []failure
	// clientFaults are the requests that still failed after their server's namespace was removed from the plan.
	clientFaults map[requestKey]bool
}

func newVerifier(s *survey) *verifier {
	v := &verifier{survey: s, original: s.snap, clientFaults: map[requestKey]bool{}}
	if !s.knowsInstallation() {
		v.original = s.withAmbientProfile()
	}
	return v
}

// passingDraft removes namespaces until all steps pass. Each round removes a namespace, or finds a new client fault.
func (v *verifier) passingDraft(ctx context.Context) (*draft, error) {
	for {
		d := v.draft(reasonsByNamespace(v.failures))
		found, err := v.check(ctx, d)
		if err != nil {
			return nil, err
		}
		if v.keepOriginals(d, found) {
			continue
		}
		refusals := filter(found, func(f failure) bool { return v.refuses(f.Reason) })
		if len(refusals) == 0 {
			for namespace, accepted := range reasonsByNamespace(found) {
				d.obstacles[namespace] = append(d.obstacles[namespace], accepted...)
			}
			return d, nil
		}
		for _, f := range refusals {
			v.clientFaults[f.request] = v.clientFaults[f.request] || f.ofClient
		}
		v.failures = slices.DeleteFunc(v.failures, func(f failure) bool { return f.isPresumed && v.clientFaults[f.request] })
		v.failures = append(v.failures, refusals...)
	}
}

// keepOriginals reports whether the deletion of an L4 policy may have caused a failure. The next draft then keeps such policies.
func (v *verifier) keepOriginals(d *draft, found []failure) (isChanged bool) {
	for _, p := range d.deadOriginals {
		if slices.ContainsFunc(found, func(f failure) bool { return slices.Contains(p.workloads, f.server) }) {
			v.keepsOriginals[p.Namespace] = true
			isChanged = true
		}
	}
	return isChanged
}

func reasonsByNamespace(failures []failure) map[string][]Reason {
	type subject struct {
		namespace, remedy string
		object            result.Ref
		request           requestKey
	}
	seen := map[subject]bool{}
	reasons := map[string][]Reason{}
	for _, f := range failures {
		if key := (subject{f.namespace, f.Remedy, f.Object, f.request}); !seen[key] {
			seen[key] = true
			reasons[f.namespace] = append(reasons[f.namespace], f.Reason)
		}
	}
	return reasons
}

// maxComparedWorkloads limits the number of workloads, summed over the steps that one run verifies.
const maxComparedWorkloads = 2000

// verifiedSteps returns the number of steps to verify and report. The final state is always verified.
func (d *draft) verifiedSteps() int {
	const partsPerComparison = 4 // a part needs no comparison, but its state takes memory
	budget := partsPerComparison * max(maxComparedWorkloads/max(len(d.workloads), 1), 1)
	for i := range d.steps {
		switch {
		case budget <= 0 && i+1 < len(d.steps):
			return i
		case d.steps[i].isAssumed:
		case d.steps[i].isPartial:
			budget--
		default:
			budget -= partsPerComparison
		}
	}
	return len(d.steps)
}

// check starts with the final state, which shows most failures, and stops at the first state that rules out a namespace.
func (v *verifier) check(ctx context.Context, d *draft) (found []failure, err error) {
	if len(d.steps) == 0 {
		return nil, nil
	}
	states, err := d.states(ctx, d.verifiedSteps())
	if err != nil {
		return nil, err
	}
	found = slices.Clone(d.losses)
	selected, err := d.statesToCompare(ctx, states)
	if err != nil {
		return nil, err
	}
	mayGain := d.movesPrometheus()
	for i, state := range selected {
		if v.Progress != nil {
			v.Progress(i, len(selected))
		}
		isFinal := i == 0
		compared, err := v.compare(ctx, state, isFinal)
		if err != nil {
			return nil, err
		}
		found = append(found, v.failuresIn(compared, d, isFinal)...)
		if slices.ContainsFunc(found, func(f failure) bool { return v.refuses(f.Reason) }) {
			return found, nil
		}
		mayGain = mayGain || slices.ContainsFunc(compared.Calls, func(c result.CallChange) bool { return c.Fate == result.CallWorks })
	}
	if !mayGain {
		return found, nil
	}
	lostAgain, err := v.checkGains(ctx, d, states)
	return append(found, lostAgain...), err
}

// movesPrometheus reports whether scrapes may start to work, which a comparison does not list.
func (d *draft) movesPrometheus() bool {
	source := dataplane.New(d.current.Mesh()).SystemSource(dataplane.Prometheus)
	return source.Namespace != "" && d.moving[source.Namespace]
}

// checkGains finds the requests that fail today, work after some step, and fail again after a later one. diff reports that step.
func (v *verifier) checkGains(ctx context.Context, d *draft, states []*snapshot.Snapshot) (found []failure, err error) {
	firstMove := slices.IndexFunc(d.steps, func(s Step) bool { return s.Kind == Switch })
	for i := firstMove + 1; firstMove >= 0 && i < d.verifiedSteps(); i++ {
		compared, err := (&verifier{survey: v.survey, original: states[i-1]}).compare(ctx, states[i], false)
		if err != nil {
			return nil, err
		}
		lost := &result.Diff{ClientGroups: compared.ClientGroups}
		lost.Calls = filter(compared.Calls, func(c result.CallChange) bool { return effect.IsLost(&c) })
		found = append(found, v.failuresIn(lost, d, false)...)
	}
	return found, nil
}

// statesToCompare returns the final state, the states after the next steps, and those within steps whose servers might call each other.
func (d *draft) statesToCompare(ctx context.Context, states []*snapshot.Snapshot) ([]*snapshot.Snapshot, error) {
	last := len(states) - 1
	compared := []*snapshot.Snapshot{states[last]}
	before := d.withAmbientProfile()
	for i := range d.verifiedSteps() {
		for _, part := range halfwaySteps(&d.steps[i]) {
			halfway, err := d.after(ctx, before, &part)
			if err != nil {
				return nil, err
			}
			compared = append(compared, halfway)
		}
		isInert := d.steps[i].Unconfirmed || i > 0 && states[i] == before
		isCoveredByNext := d.steps[i].isPartial && i+1 < d.verifiedSteps()
		if i < last && !isInert && !isCoveredByNext {
			compared = append(compared, states[i])
		}
		before = states[i]
	}
	return compared, nil
}

// finalRules find the faults of ambient mode that no simulated request needs to show.
var finalRules = []string{"MA1034", "MA1052", "MA1054", "MA1080", "MA2031"}

// compare runs the analysis of diff, without its search for causes and for an apply order.
func (v *verifier) compare(ctx context.Context, state *snapshot.Snapshot, isFinal bool) (_ *result.Diff, err error) {
	original, state := overlay.AssumeReady(v.original, state)
	if v.base == nil {
		v.base, err = audit.Compute(original, audit.Options{
			Details: true, SharedRoutes: true, BriefReasons: true, Messages: true, Watch: lint.Watched,
		})
		if err != nil {
			return nil, err
		}
	}
	head, err := v.base.Change(state, nil)
	if err != nil {
		return nil, err
	}
	var seen *traffic.Seen
	if v.Traffic != nil {
		seen = new(*v.Traffic)
		seen.Attribute(v.base.Mesh(), head.Mesh())
	}
	compared := diff.Compare(v.base.Audit, head.Audit, diff.Options{Fold: true, OmitPushes: !edits.NoShortcuts})
	options := change.Options{Traffic: seen, OmitsContent: true}
	_, err = change.Analyze(ctx, change.SideOf(v.base, ""), change.SideOf(head, ""), compared, options)
	if err != nil {
		return nil, err
	}
	explain.Failures(head.Mesh(), head.Audit, compared.Calls)
	if isFinal {
		rules := filter(lint.Rules, func(r *lint.Rule) bool { return slices.Contains(finalRules, r.ID) })
		lint.Compare(v.base, head, compared, lint.Options{Rules: rules})
	}
	return compared, nil
}
