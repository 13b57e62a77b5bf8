package lint

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/edit"
	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// trial is an edit that is being tried for a finding.
type trial struct {
	before *Pass
	after  func() outcome // waits for the analysis of the edited mesh
}

// outcome is what remains after an edit. It does not refer to the edited mesh, which can be large.
type outcome struct {
	removed bool // the finding is gone
	errors  []ruleErrors
}

// ruleErrors counts all findings of a rule at each place that has an error.
type ruleErrors struct {
	rule   *Rule
	counts map[findingPlace]int
}

// try starts to analyze the mesh with an edit, on a spare core if there is one.
func (p *Pass) try(e *result.Fix, f *finding, o *Options) trial {
	return p.tryOn(p.startControl(e, f, o)(), e, f, o)
}

// startControl starts to look for an excerpt on which an edit can be tried. The result is nil if there is none.
func (p *Pass) startControl(e *result.Fix, f *finding, o *Options) func() *control {
	if e.Text == "" {
		e.Text = "to " + e.Field
	}
	if e.Field == "" { // a new resource
		e.Object.Cluster = f.Object.Cluster
	}
	if !p.isLarge() {
		return func() *control { return nil }
	}
	part := p.excerptFor(e, f)
	return background.Start(func() *control { return p.controlFor(part, f, o) })
}

// tryOn tries an edit on an excerpt, or on the whole mesh if that is nil. No search for a control may be running.
func (p *Pass) tryOn(c *control, e *result.Fix, f *finding, o *Options) trial {
	before, snap := p, p.input()
	predict := func(snap *snapshot.Snapshot) (*audit.Computation, error) { return compute(snap, o) }
	switch {
	case c != nil:
		before, snap, predict = c.pass, c.pass.input(), c.compute
	case p.focus != nil: // it has skipped findings that the edited mesh also has
		if p.complete == nil {
			p.complete = newPass(p.computed, o)
		}
		before = p.complete
	}
	count := before.countAt(Find(f.Rule))[placeOfFinding(f)]
	return trial{before, background.Start(func() outcome {
		edited, err := edit.Apply(snap, e)
		if err != nil {
			return outcome{}
		}
		computed, err := predict(edited)
		if err != nil {
			return outcome{}
		}
		return outcomeOf(newPass(computed, o), f, count, o.Rules)
	})}
}

// resolves reports whether the edit removes the finding without causing a new error or hiding a host in use.
func (t trial) resolves() bool {
	after := t.after()
	return after.removed && !slices.ContainsFunc(after.errors, func(e ruleErrors) bool {
		was := t.before.countAt(e.rule)
		for place, count := range e.counts {
			if count > was[place] {
				return true
			}
		}
		return false
	})
}

type findingPlace struct{ rule, kind, namespace, name, field string }

func placeOfFinding(f *finding) findingPlace {
	return findingPlace{f.Rule, f.Object.Kind, f.Object.Namespace, result.InCluster(f.Object.Name, f.Object.Cluster), f.Field}
}

// findingsOf returns the findings of a rule, and runs the rule first if necessary.
func (p *Pass) findingsOf(rule *Rule) []*finding {
	if !slices.Contains(p.judged, rule) {
		p.run([]*Rule{rule})
	}
	return slices.DeleteFunc(slices.Clone(p.findings), func(f *finding) bool { return f.Rule != rule.ID })
}

func (p *Pass) countAt(rule *Rule) map[findingPlace]int {
	counts := map[findingPlace]int{}
	for _, f := range p.findingsOf(rule) {
		counts[placeOfFinding(f)]++
	}
	return counts
}

// outcomeOf analyzes an edited mesh for a finding whose rule had count findings at its place. That rule runs first, because most
// useless edits leave the finding.
func outcomeOf(after *Pass, gone *finding, count int, rules []*Rule) outcome {
	after.fixed = &gone.Object
	own, at := Find(gone.Rule), placeOfFinding(gone)
	if after.countAt(own)[at] >= count || slices.ContainsFunc(after.findings, func(f *finding) bool {
		return placeOfFinding(f) == at && f.Message == gone.Message && f.Cause == gone.ruleCause()
	}) {
		return outcome{}
	}
	out := outcome{removed: true}
	hostRules := []*Rule{sidecarCutsUsedHost, sidecarOmitsNamedHost} // even their warnings mean that a client loses a host
	for _, rule := range slices.Concat([]*Rule{own}, hostRules, rules) {
		losesHost := slices.Contains(hostRules, rule)
		reportsNoErrors := rule == alwaysFails || rule.Severity != result.SeverityError && !strings.HasPrefix(rule.ID, "MA1")
		if rule != own && !losesHost && reportsNoErrors {
			continue
		}
		all, counts := after.countAt(rule), map[findingPlace]int{}
		for _, f := range after.findingsOf(rule) {
			if f.Severity == result.SeverityError || losesHost {
				counts[placeOfFinding(f)] = all[placeOfFinding(f)]
			}
		}
		if len(counts) > 0 {
			out.errors = append(out.errors, ruleErrors{rule, counts})
		}
	}
	return out
}
