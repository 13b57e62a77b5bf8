package suggest

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// makesPlan reports whether the options ask about the whole mesh, by size and with traffic data.
func (r *invocation) makesPlan() bool {
	return r.ranksSettings() && r.Traffic != nil && r.Top == 0 && r.Pushes == nil && !r.isIncomplete()
}

func (r *invocation) isIncomplete() bool {
	return r.Incomplete || slices.ContainsFunc(r.report.Gaps, func(g result.Gap) bool { return g.Blocking() })
}

// minimumStepPercent is the share of the remaining configuration that a step must save.
const minimumStepPercent = 5

// planner predicts each step on the mesh that the earlier ones leave. It keeps nothing between runs, so a deployed step disappears.
type planner struct {
	*advisor
	proposed *proposer // of the report's proposals
	plan     *SavingsPlan
	left     *audit.Computation    // the mesh after the steps so far
	check    *dailyCheck           // has the evidence in that mesh; nil until a step needs it
	written  map[snapshot.Key]bool // the Sidecars of those steps
}

// addPlan needs the verified proposals and notes. It returns the mesh after the last step.
func (a *advisor) addPlan(proposed *proposer, check *dailyCheck) (*audit.Computation, error) {
	p := &planner{advisor: a, proposed: proposed, left: a.current, check: check, written: map[snapshot.Key]bool{}}
	p.plan = &SavingsPlan{Now: totalsOf(a.current), Steps: []PlanStep{}, KeptImports: []KeptImports{}}
	if note := a.report.HidingNote(); note != nil && p.isLarge(p.savedBy(a.hidden)) {
		p.add(noteStep(HideServices, note.Title, note), a.hidden)
		proposed.predictFrom(a.current) // frees a prediction that only the HTML report needs now
	}
	a.hidden = nil
	for _, level := range slices.Compact([]Level{a.Per, PerWorkload}) {
		if err := p.addSidecars(level); err != nil {
			return nil, err
		}
	}
	if err := p.addFilter(); err != nil {
		return nil, err
	}
	a.report.Plan = p.plan
	return p.left, nil
}

func totalsOf(c *audit.Computation) Sizes {
	return Sizes{c.Audit.Mesh.Totals.Bytes, c.Audit.Mesh.Totals.MemoryBytes}
}

func (p *planner) savedBy(after *audit.Computation) int64 {
	return totalsOf(p.left).Bytes - totalsOf(after).Bytes
}

// isLarge compares a saving with what is left, instead of the original size, so that a step stays once the earlier ones are deployed.
func (p *planner) isLarge(saved int64) bool {
	return saved > 0 && 100*saved >= minimumStepPercent*totalsOf(p.left).Bytes
}

func (p *planner) add(s PlanStep, after *audit.Computation) {
	if len(p.plan.Steps) == 0 {
		p.verifier.freeCaches()
	}
	s.Left = totalsOf(after)
	p.plan.Steps = append(p.plan.Steps, s)
	p.left = after
	p.check = nil
}

func noteStep(kind StepKind, title string, n *Note) PlanStep {
	return PlanStep{
		Kind: kind, Title: title, Namespaces: sortedSet(n.namespaces), MissedCall: Arrives, Verified: true,
		Commands: n.Commands, Instructions: n.StepsWithoutCommand(), PreviewFlags: n.PreviewFlags, note: n,
	}
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// addSidecars always adds the Sidecars of the selected level, because those of a new namespace can save little at first.
func (p *planner) addSidecars(level Level) error {
	sidecars, err := p.sidecarsOf(level)
	if err != nil {
		return err
	}
	after, err := p.meshWith(sidecars)
	if err != nil {
		return err
	}
	r, isSelected := sidecars.report, level == p.Per
	if !isSelected {
		p.report.setWorkloadSaving(p.savedBy(after))
	}
	isStep := len(r.Proposals) > 0 && (isSelected || p.isLarge(p.savedBy(after)))
	if isStep || isSelected || r.HasDeclined() {
		p.plan.KeptImports = append([]KeptImports{}, r.KeptImports...)
		isListed := func(s Skipped) bool {
			return slices.Contains(p.report.Skipped, s) || slices.Contains(p.plan.Skipped, s)
		}
		p.plan.Skipped = append(p.plan.Skipped, slices.DeleteFunc(slices.Clone(r.Skipped), isListed)...)
	}
	if !isStep {
		return nil
	}
	s := sidecarStep(r, level)
	s.Verified = isSelected || p.tracesRequests()
	p.add(s, after)
	for i := range r.Proposals {
		p.written[r.Proposals[i].sidecar.Key()] = true
	}
	return nil
}

func sidecarStep(r *Report, level Level) PlanStep {
	s := PlanStep{Kind: NamespaceSidecars, Title: r.SidecarCount(), SkippedNamespaces: sortedSet(r.declined), MissedCall: Arrives}
	if level == PerWorkload {
		s.Kind = WorkloadSidecars
	}
	s.sidecars = &Report{Proposals: r.Proposals, Warnings: r.Warnings, warningKinds: r.warningKinds} // without the predictions
	worst := len(Outcomes)
	for i := range r.Proposals {
		s.Namespaces = append(s.Namespaces, r.Proposals[i].Object.Namespace)
		for _, risk := range r.Proposals[i].Risks {
			worst = min(worst, slices.Index(Outcomes, risk.Outcome))
		}
	}
	s.Namespaces = sortedSet(s.Namespaces)
	if worst < len(Outcomes) {
		s.MissedCall = Outcomes[worst]
	}
	return s
}

// tracesRequests is true for the next step. --update traces the requests of a later one, which rarely changes its Sidecars.
// If tracing has changed the proposals, however, the later steps need it too.
func (p *planner) tracesRequests() bool { return len(p.plan.Steps) == 0 || p.proposed.isCorrected }

// sidecarsOf drafts and verifies the Sidecars that --update will write after the earlier steps.
func (p *planner) sidecarsOf(level Level) (*proposer, error) {
	o := p.Options
	o.Per, o.NoHostNames, o.isPlanStep = level, true, true
	if p.AsUpdate != nil {
		p.AsUpdate(&o)
	}
	mightDiffer := o.Destination != nil && len(p.report.Proposals) > 0
	if len(p.plan.Steps) == 0 && level == p.Per && !mightDiffer {
		return p.proposed, nil
	}
	o.Destination = o.Destination.alsoMaintaining(p.written)
	if err := p.gatherEvidence(o); err != nil {
		return nil, err
	}
	sidecars := newProposer(newInvocation(p.ctx, p.check.baseline, o), p.check.evidence, p.check.omitted)
	sidecars.earlier = p.check.earlier
	depth := configurationOnly
	if p.tracesRequests() {
		depth = configurationAndRequests
	}
	if err := sidecars.proposeSidecars(depth); err != nil {
		return nil, err
	}
	sidecars.listKeptImports()
	if o.AccessLogs {
		newAdvisor(sidecars).listAccessLogs()
	}
	return sidecars, nil
}

// gatherEvidence sets the check. Only tracing needs its earlier failures.
func (p *planner) gatherEvidence(o Options) (err error) {
	if p.check != nil {
		return nil
	}
	b := newBaseline(p.left, p.left.Mesh().Clusters[0], o.Traffic)
	r := newInvocation(p.ctx, b, o)
	if p.tracesRequests() {
		p.check, err = r.checkExisting(b, nil)
		return err
	}
	p.check = newDailyCheck(r, gatherEvidence(b, 0, o.Force), nil)
	p.check.findOmissions()
	return nil
}

// meshWith returns the mesh with everything that --update writes.
func (p *planner) meshWith(sidecars *proposer) (*audit.Computation, error) {
	r := sidecars.report
	if len(r.Proposals) == 0 {
		return p.left, nil
	}
	if len(r.NewLogSettings()) == 0 {
		if sidecars.Per == PerWorkload && sidecars.sameSizes != nil { // no later step drafts Sidecars
			return sidecars.sameSizes, nil
		}
		return r.applied()
	}
	snap, err := newAdvisor(sidecars).withAccessLogs(r.NewLogSettings())
	if err != nil {
		return nil, err
	}
	return p.left.Change(snap, nil)
}

// addFilter verifies a filter that has no note, for example because it saves too little of the current mesh.
func (p *planner) addFilter() error {
	candidates := p.gatewayFilter()
	note, skipped := p.report.GatewayFilter()
	gateways := sizesOf(p.left.Audit).of(p.routers()).bytes()
	if len(candidates) == 0 || skipped != nil || !p.isLarge(gateways) {
		return nil
	}
	c := &candidates[0]
	snap := *p.left.Mesh().Snapshot
	snap.EnvoyFilters, snap.Overrides = c.snap.EnvoyFilters, c.snap.Overrides
	after, err := p.left.Change(&snap, nil)
	if err != nil || !p.isLarge(p.savedBy(after)) {
		return err
	}
	if note == nil {
		note = &c.Note
		changed, err := p.measureNote(c)
		if err != nil {
			return err
		}
		if reason, err := p.checkNote(note, changed); err != nil || reason != "" {
			return err
		}
	}
	p.add(noteStep(FilterGateways, note.name, note), after)
	return nil
}

// alsoMaintaining returns the destination after some Sidecars were written to it. It accepts nil.
func (d *Destination) alsoMaintaining(written map[snapshot.Key]bool) *Destination {
	out := &Destination{Maintained: maps.Clone(written)}
	if d != nil {
		out.Decline = d.Decline
		out.Pending = slices.DeleteFunc(slices.Clone(d.Pending), func(s sidecar) bool { return written[s.Key()] })
		maps.Copy(out.Maintained, d.Maintained)
		out.Origins = maps.Clone(d.Origins)
		maps.DeleteFunc(out.Origins, func(key snapshot.Key, _ *string) bool { return written[key] })
	}
	return out
}
