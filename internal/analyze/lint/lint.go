// Package lint finds failing routes, ineffective configuration and avoidable overhead in a mesh.
// Its rules analyze the predicted proxy configuration and request outcomes.
//
// Each rule has its own file and a page in doc/. Rules lists them all.
package lint

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Options narrow a run.
type Options struct {
	Rules []*Rule // to run; nil: all
	// Severities are those of single rules, by id, instead of the rules' own.
	Severities map[string]result.Severity
	Known      *result.Lint  // a report of before, whose findings are left out and counted; nil: none
	Budget     int64         // bytes that one connection may have (MA4005); 0: any
	SmallCosts bool          // tell of costs (MA4) below 1 MB of a connection, too
	Traffic    *traffic.Seen // the calls that are known to happen; nil: none is
	Filter     Filter        // used by Run only
	// Assumed is the mesh with the sidecars and servers that are assumed where the input lacks workloads. It can be nil.
	// Run adds the findings that only this mesh has, marked as Assumed.
	Assumed *snapshot.Snapshot
	// Unlimited runs every check, however large the mesh is. Otherwise, Lint.LimitedRules lists the rules that skipped some.
	Unlimited bool
	// FixesPerRule makes Run look for the fixes of only the first findings of each rule. 0 means all findings.
	FixesPerRule int
	// FixCost compares a fixed mesh with the original, for Fix.Cost. It can be nil. Only Run calls it, and only on a small mesh.
	FixCost func(fixed *snapshot.Snapshot) (*result.Cost, error)
	// Validator checks the generated configuration with a real Envoy. It can be nil.
	Validator calls.Validator
	// Analyzer lets Compare reuse the messages that an earlier analysis of the same computations decoded. It can be nil.
	// Nothing else may use it meanwhile.
	Analyzer *calls.Analyzer
	// Progress is called as proxies are finished; nil: not at all.
	Progress func(done, total int)

	witnesses map[witnessKey]calls.Call // see Pass.witnessesOfDeadEnds; can be nil
	base      *audit.Computation        // of a diff, which meshes with a suggested fix can reuse; can be nil
}

// Watched are the decisions that the rules ask a computation for (audit.Options.Watch).
var Watched = []string{"LDS-9"}

// Run judges a mesh. It fails only where the audit does.
func Run(snap *snapshot.Snapshot, o Options) (*result.Lint, error) {
	if o.Rules == nil {
		o.Rules = Rules
	}
	computed, err := compute(snap, &o)
	if err != nil {
		return nil, err
	}
	p := judged(computed, &o)
	out := &result.Lint{APIVersion: result.APIVersion, Kind: result.KindLintReport, Findings: []result.Finding{}, Rules: []result.LintRule{}, NotJudged: len(p.notJudged), Unjudged: p.notJudged}
	for _, r := range p.judged {
		out.Rules = append(out.Rules, r.describe(&o))
	}
	findings, accepted := p.told()
	known := subjectsOf(slices.Concat(withDuplicates(findings), accepted))
	err = p.addFindings(out, findings, accepted, o)
	if err == nil && o.Assumed != nil && o.Assumed != snap {
		err = addAssumedFindings(out, known, o)
	}
	if err != nil {
		return nil, err
	}
	for _, gap := range p.gaps {
		if gap.Kind == result.Unread || gap.Blocks == result.BlocksAll || effect.IsFailedDownload(gap) {
			out.Gaps = append(out.Gaps, gap)
		}
	}
	out.Gaps = append(out.Gaps, nothingAnalyzed(p.Mesh.Snapshot)...)
	return out, nil
}

// addFindings adds the findings that the baseline and the filter do not hide, with their fixes, and counts the others.
func (p *Pass) addFindings(out *result.Lint, findings, accepted []*finding, o Options) error {
	out.Silenced += len(accepted)
	p.addLimitedRules(out)
	addFingerprints(p.Mesh.Snapshot, withDuplicates(findings))
	if o.Known != nil {
		all := len(findings)
		findings = withoutBaseline(findings, o.Known.Findings)
		out.Known += all - len(findings)
	}
	findings = o.Filter.apply(p, findings, out)
	p.nameExamples(findings)
	out.Untried += p.fix(o.again(), firstOfEachRule(findings, o.FixesPerRule))
	out.Findings = append(out.Findings, plain(findings)...)
	return p.addFixCosts(out, &o)
}

func firstOfEachRule(findings []*finding, limit int) (first []*finding) {
	counts := map[string]int{}
	for _, f := range findings {
		counts[f.Rule]++
		if limit == 0 || counts[f.Rule] <= limit {
			first = append(first, f)
		}
	}
	return first
}

// again are the options of further runs on edited meshes.
func (o Options) again() *Options {
	o.Severities, o.Known, o.Progress = nil, nil, nil
	return &o
}

// builtInRules excludes the rules that a program adds to Rules.
var builtInRules []*Rule

func init() { builtInRules = slices.Clone(Rules) }

func compute(snap *snapshot.Snapshot, o *Options) (*audit.Computation, error) {
	if o.base != nil {
		return o.base.Change(snap, nil)
	}
	hasCustomRule := slices.ContainsFunc(o.Rules, func(r *Rule) bool { return !slices.Contains(builtInRules, r) }) // it may read Parts
	return audit.Compute(snap, audit.Options{
		Brief: true, BriefReasons: true, Parts: true, SharedRoutes: !hasCustomRule, Messages: true, Watch: Watched, Progress: o.Progress,
	})
}

// judged runs the rules on a mesh that is computed.
func judged(c *audit.Computation, o *Options) *Pass {
	p := newPass(c, o)
	var local, delegated []*Rule
	for _, rule := range o.Rules {
		if slices.Contains(separableRules, rule.ID) && !p.unread(rule.Needs) {
			delegated = append(delegated, rule)
		} else {
			local = append(local, rule)
		}
	}
	other := background.Start(func() *Pass {
		other := newPass(c, o)
		other.run(delegated)
		return other
	})
	p.run(local)
	p.merge(other(), o.Rules)
	p.noteUnanalyzed()
	p.judged = slices.DeleteFunc(slices.Clone(o.Rules), func(r *Rule) bool { return p.unread(r.Needs) })
	return p
}

// separableRules run concurrently with the others, in a pass of their own. They take about half of the time, and do not need
// Pass.deadEnds.
var separableRules = []string{"MA1009", "MA1015", "MA1016", "MA1031", "MA1070", "MA2015", "MA4001", "MA4002", "MA4003", "MA4004"}

// merge adds the results of a pass that ran some of the rules.
func (p *Pass) merge(other *Pass, rules []*Rule) {
	p.findings = append(p.findings, other.findings...)
	p.limited = append(p.limited, other.limited...)
	position := func(u result.Unjudged) int {
		return slices.IndexFunc(rules, func(r *Rule) bool { return r.ID == u.Rule })
	}
	all := slices.Concat(p.notJudged, other.notJudged)
	slices.SortStableFunc(all, func(x, y result.Unjudged) int { return position(x) - position(y) })
	p.notJudged = nil
	for _, u := range all {
		if u.Object.IsZero() && slices.Contains(p.limited, u.Rule) { // each of these rules has its own notice
			p.notJudged = append(p.notJudged, u)
		} else {
			p.addUnjudged(u)
		}
	}
}

// runAll runs the rules, and notes what none of them could analyze.
func (p *Pass) runAll(rules []*Rule) {
	p.run(rules)
	p.noteUnanalyzed()
}

func (p *Pass) noteUnanalyzed() {
	p.outside()
	p.listSkipped()
}

// told are the findings, worst first, without those that their objects accept.
func (p *Pass) told() (findings, accepted []*finding) {
	for _, f := range p.mainFindings() {
		if p.isPlaceholder(f.Object) || p.effectiveInAnotherCluster(f) {
			continue
		}
		if f.acknowledged || p.silenced(&f.Finding) {
			accepted = append(accepted, f)
			continue
		}
		f.Severity = cmp.Or(p.severities[f.Rule], f.Severity)
		p.weighGuesses(f)
		for g := range f.touched {
			f.Proxies += g.Proxies
		}
		findings = append(findings, f)
	}
	slices.SortStableFunc(findings, func(x, y *finding) int { return compare(&x.Finding, &y.Finding) })
	return findings, accepted
}

func plain(list []*finding) []result.Finding {
	out := make([]result.Finding, len(list))
	for i, f := range list {
		out[i] = f.Finding
	}
	return out
}

// compare puts the worst first: by severity, then by how many proxies are touched.
func compare(x, y *result.Finding) int {
	return cmp.Or(
		slices.Index(result.Severities, x.Severity)-slices.Index(result.Severities, y.Severity),
		y.Proxies-x.Proxies, strings.Compare(x.Rule, y.Rule),
		strings.Compare(x.Object.Kind, y.Object.Kind), strings.Compare(x.Object.Namespace, y.Object.Namespace), strings.Compare(x.Object.Name, y.Object.Name),
		strings.Compare(x.Field, y.Field), strings.Compare(x.Message, y.Message), strings.Compare(x.Cause, y.Cause),
		strings.Compare(x.Object.Cluster, y.Object.Cluster))
}
