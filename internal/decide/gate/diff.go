package gate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// UndecidedCode marks a gap that only repeats why a condition cannot be evaluated.
const UndecidedCode result.GapCode = "undecided-condition"

// Diff evaluates the conditions and records their outcomes in the report. Call it once, after the
// analysis and before printing. Without conditions, any difference fails.
func Diff(d *result.Diff, conditions []Condition) result.GateResult {
	open := d.Unaccepted()
	known := len(open.Gaps)
	d.Result = decideDiff(open, conditions)
	d.Gates, d.Warnings, d.Gaps = open.Gates, open.Warnings, append(d.Gaps, open.Gaps[known:]...)
	return d.Result
}

func decideDiff(d *result.Diff, conditions []Condition) result.GateResult {
	unread := hasUnread(d.Diagnostics, d.Gaps)
	if onlyBaseInvalid(d.Diagnostics) {
		d.Warnings = append(d.Warnings, result.Warning{Text: invalidBaseAdvice})
	}
	if len(conditions) == 0 {
		return decide(differs(d) && !unread, unread || d.NotJudged != "" || firstBlocking(d.Gaps, true) != nil)
	}
	proven := withoutAssumed(d.Proven())
	var failed, incomplete bool
	var newGaps []result.Gap
	for _, c := range conditions {
		outcome := result.Gate{Condition: c.text, Result: result.GateIncomplete}
		match, obstacle, gap := c.match(proven), cmp.Or(c.assumedObstacle(d), c.obstacle(d)), firstBlocking(d.Gaps, c.subject == requests)
		switch {
		case match != "" && effect.HasProxies(d):
			outcome.Result, outcome.Reason = result.GateFailed, match
		case unread:
			outcome.Reason = "part of the input could not be read"
		case gap != nil:
			outcome.Reason = subjectOf(gap) + gap.Text
		case obstacle != "":
			outcome.Reason = obstacle
			if !slices.ContainsFunc(d.Gates, func(earlier result.Gate) bool { return earlier.Reason == obstacle }) {
				newGaps = append(newGaps, result.Gap{Kind: result.Unmodelled, Blocks: result.BlocksAll, Code: UndecidedCode, Text: Describe(outcome)})
			}
		default:
			outcome.Result = result.GatePassed
		}
		failed, incomplete = failed || outcome.Result == result.GateFailed, incomplete || outcome.Result == result.GateIncomplete
		d.Gates = append(d.Gates, outcome)
	}
	d.Gaps = append(d.Gaps, newGaps...)
	return decide(failed, incomplete)
}

// subjectOf returns the prefix that names the resource or file of a gap, if it has one.
func subjectOf(g *result.Gap) string {
	switch kind, _, _ := strings.Cut(g.Object.Kind, "."); {
	case g.Object.Name == "":
		return ""
	case kind == "File":
		return g.Object.Name + ": "
	default:
		return kind + " " + strings.TrimPrefix(g.Object.Namespace+"/"+g.Object.Name, "/") + ": "
	}
}

// A repair cannot pass: it might also remove a route that only the last valid revision shows.
const invalidBaseAdvice = "Some manifests were already invalid before the change, so the cluster might still run an older, " +
	"valid version of them. To check a change that fixes these manifests, set --base to the last valid revision or to a cluster snapshot."

func onlyBaseInvalid(diagnostics []result.Diagnostic) bool {
	elsewhere := func(d result.Diagnostic) bool { return d.Blocking() && (d.Side != "base" || d.Template) }
	return result.LeftOut(diagnostics) && !slices.ContainsFunc(diagnostics, elsewhere)
}

// Describe explains, in one line, a condition that did not pass.
func Describe(g result.Gate) string {
	if g.Result == result.GateIncomplete {
		return "--fail-on " + g.Condition + " cannot be evaluated: " + g.Reason
	}
	return "--fail-on " + g.Condition + ": " + g.Reason
}

// whyUnknown returns a sentence with the limitation behind the first changed resource whose effect is unknown, if there is one.
func whyUnknown(d *result.Diff) string {
	for i := range d.Inputs {
		for j := 0; d.Inputs[i].Unknown && j < len(d.Gaps); j++ {
			if g := &d.Gaps[j]; g.Kind == result.Unmodelled && !g.Beside && g.Side != "base" && g.Object == d.Inputs[i].Ref() {
				return ". " + subjectOf(g) + g.Text
			}
		}
	}
	return ""
}

// obstacle returns a reason, other than a recorded gap, why the condition cannot be ruled out.
func (c *Condition) obstacle(d *result.Diff) string {
	switch {
	case d.Unchanged:
		return ""
	case !effect.HasProxies(d):
		return "the mesh has no proxies before or after the change"
	case d.Summary.Unknown > 0:
		return unknownEffects(d) + whyUnknown(d)
	case c.subject == findings:
		return d.Findings.NotJudged
	case c.subject == proxyMemory && d.Summary.Memory.Unknown:
		return "a saved report has no memory estimates for some proxies. Save it again with this version of mesh-audit"
	case c.subject != requests:
		return ""
	case effect.HasRealProxies(d) && !effect.KeepsProxy(&d.Summary) && d.Summary.Added+d.Summary.IdleAdded == 0:
		return "the change removes every proxy, so there are no requests to compare. " +
			"If the manifests moved, pass both the old and the new path with -f"
	}
	for i := range d.Calls {
		if call := &d.Calls[i]; call.Fate == result.CallUnjudged {
			return "the outcome of a request to " + call.Call.Host + " is unknown (" + call.After.Text + ")"
		}
	}
	return d.NotJudged
}

// NeedsFindings reports whether a condition depends on lint findings.
func NeedsFindings(conditions []Condition) bool {
	return slices.ContainsFunc(conditions, func(c Condition) bool { return c.subject == findings })
}
