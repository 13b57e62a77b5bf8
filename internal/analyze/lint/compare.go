package lint

import (
	"cmp"
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Compare fills in d.Findings, of a comparison of two computations that have all proxies
// and what the rules have Watched. A rule that one of the meshes could not be judged by
// counts for neither.
func Compare(base, head *audit.Computation, d *result.Diff, o Options) {
	Start(base, head, o)(d)
}

// Start is Compare in two steps. It runs the rules in the background, and the returned function waits for them and fills in d.Findings.
// Until then, the computations must not be changed.
func Start(base, head *audit.Computation, o Options) (finish func(d *result.Diff)) {
	if o.Rules == nil {
		o.Rules = Rules
	}
	edited := edits.Between(base, head)
	identical := len(edited.Changed) == 0 && edited.Complete && sameNamedHosts(base.Mesh(), head.Mesh())
	identical = identical && len(withMisplacedFields(head.Mesh().Snapshot)) == 0 // such a field is no edit
	passes := func() [2]*Pass { return runPasses(base, head, edited, &o) }
	if !identical {
		passes = background.Start(passes)
	}
	return func(d *result.Diff) {
		if identical && len(d.Inputs)+len(d.Changes) == 0 {
			d.Findings = result.FindingChanges{New: plain(nil), Fixed: plain(nil), Known: plain(nil), Rules: []result.LintRule{}}
			return
		}
		both := passes()
		o.base = base
		compareFindings(both[0], both[1], d, &o)
	}
}

// runPasses runs the rules on the base and the head. It skips the checks that cannot affect the comparison.
func runPasses(base, head *audit.Computation, edited edits.List, o *Options) [2]*Pass {
	before, after := newPasses(base, head, o)
	if f := newFocus(before, after, edited); f != nil {
		before.focus, after.focus = f, f
		after.baseInput = base.Mesh().Snapshot
		before.runAll(o.Rules)
		if after.runAll(o.Rules); f.suffices(before, after) {
			return [2]*Pass{before, after}
		}
		before, after = newPasses(base, head, o)
	}
	after.baseInput = base.Mesh().Snapshot
	after.baseMesh = base.Mesh() // a change that has a focus moves no workload
	after.baseNetwork = sync.OnceValue(func() *dataplane.Network { return dataplane.FromAudit(base.Mesh(), base.Audit) })
	after.baseTraffic = o.Traffic
	return [2]*Pass{before.runAndRelease(o), after.runAndRelease(o)}
}

func newPasses(base, head *audit.Computation, o *Options) (before, after *Pass) {
	before = newPass(base, o)
	after = newPass(head, o)
	network := before.Ways.Network()
	network.Analyzer = cmp.Or(o.Analyzer, network.Analyzer)
	after.Ways.Network().ShareCaches(network)
	return before, after
}

// runAndRelease runs the rules and returns a pass with only the results, so that the indexes can be freed while diff still traces requests.
func (p *Pass) runAndRelease(o *Options) *Pass {
	p.runAll(o.Rules)
	out := newPass(p.computed, o)
	out.rule, out.judged, out.findings, out.said, out.notJudged = p.rule, p.judged, p.findings, p.said, p.notJudged
	return out
}

func compareFindings(before, after *Pass, d *result.Diff, o *Options) {
	both := func(f *finding) bool {
		is := func(r *Rule) bool { return r.ID == f.Rule }
		return slices.ContainsFunc(before.judged, is) && slices.ContainsFunc(after.judged, is) && !namedOnOneSide(before, after, f) &&
			!inManifestsOfOneSide(before, after, f)
	}
	before.otherRevision = after
	after.otherRevision = before
	was, _ := before.told()
	is, accepted := after.told()
	brought := without(is, plain(was))
	fixed := without(was, plain(slices.Concat(is, accepted)))
	known := without(is, plain(brought))
	changed := changedPlaces(d.Inputs)
	brought = slices.DeleteFunc(brought, func(f *finding) bool { return !both(f) })
	fixed = slices.DeleteFunc(fixed, func(f *finding) bool { return !both(f) })
	known = slices.DeleteFunc(known, func(f *finding) bool { return !changed[placeOf(f.Object)] })
	before.nameExamples(fixed)
	after.nameExamples(slices.Concat(brought, known))
	after.fix(o.again(), brought)
	d.Findings = result.FindingChanges{New: plain(brought), Fixed: plain(fixed), Known: plain(known), Rules: []result.LintRule{}}
	told := slices.Concat(brought, fixed, known)
	for _, r := range o.Rules {
		if slices.ContainsFunc(told, func(f *finding) bool { return f.Rule == r.ID }) {
			d.Findings.Rules = append(d.Findings.Rules, r.describe(o))
		}
	}
}

// changedPlaces are the files with changed objects, and the changed objects that stand in
// none.
func changedPlaces(inputs []result.Input) map[result.Ref]bool {
	out := map[result.Ref]bool{}
	for i := range inputs {
		out[placeOf(inputs[i].Ref())] = true
	}
	return out
}

// placeOf is an object's file, or the object if it stands in none.
func placeOf(r result.Ref) result.Ref {
	if r.Source.File == generator.OutputName { // it contains every resource
		r.Source = result.Source{}
	}
	if r.Source.File != "" {
		return result.Ref{Source: result.Source{File: r.Source.File}}
	}
	return r
}
