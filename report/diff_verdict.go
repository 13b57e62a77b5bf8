package report

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

const nothingCompared = "the mesh has no proxies before or after the change (no pod has an istio-proxy container, " +
	"and no workload has sidecar injection enabled)"

// foundNoProxies is false for an environment that is unchanged or could not be loaded, because nothing looked for its proxies.
func foundNoProxies(d *result.Diff) bool {
	isUnread := func(g result.Gap) bool { return g.Kind == result.Unread && g.Accepted == nil }
	return !effect.HasProxies(d) && !slices.ContainsFunc(d.Gaps, isUnread)
}

// Verdict summarizes a diff in one line.
func Verdict(d *result.Diff) string {
	v := verdictOf(viewOf(d))
	return strings.TrimSpace(v.label + " " + v.text())
}

// diffVerdict is the headline of a report.
type diffVerdict struct {
	style textui.Style
	label string
	statements
}

// statements are sentences without their periods, most severe first. They start in lowercase.
type statements []string

func (s *statements) state(statement string) { *s = append(*s, statement) }

func (s statements) sentences() string {
	return strings.Join(mapped(s, func(statement string) string { return endSentence(upperFirst(statement)) }), " ")
}

// text returns what follows the label.
func (v *diffVerdict) text() string {
	if !strings.HasSuffix(v.label, ":") {
		return v.sentences()
	}
	return strings.TrimSpace(endSentence(v.statements[0]) + " " + v.statements[1:].sentences())
}

func endSentence(text string) string {
	if strings.HasSuffix(text, "?") || strings.HasSuffix(text, ".") {
		return text
	}
	return text + "."
}

func upperFirst(phrase string) string {
	_, size := utf8.DecodeRuneInString(phrase)
	return strings.ToUpper(phrase[:size]) + phrase[size:]
}

// effects are the statements about a change, by severity.
type effects struct{ failures, unreachable, unknowns, accepted, warnings statements }

// verdictOf summarizes the results that are not accepted.
func verdictOf(view *diffView) *diffVerdict {
	d := view.Unaccepted()
	e := effects{failures: view.failures(d), unreachable: view.unreachable(), unknowns: view.unknowns(d), warnings: view.warnings(d)}
	if len(view.accepted()) > 0 {
		e.accepted.state(view.acceptedText())
	}
	v := labelOf(d, e)
	v.statements = slices.Concat(v.statements, e.failures, e.unreachable, e.unknowns, e.accepted, e.warnings)
	switch {
	case len(e.failures)+len(e.unreachable)+len(e.unknowns) > 0 || slices.Contains(matchedConditions(d), "lost"):
	case len(e.accepted) > 0:
		v.state("no other failures")
	case d.Summary.Changed+d.Summary.IdleChanged+d.Summary.AssumedChanged+d.Summary.ToAmbient+len(d.Calls) == 0:
	case v.label == "":
		v.style, v.label = textui.Success, "No new failures."
	default:
		v.state("no new failures")
	}
	v.statements = append(v.statements, view.sizeStatements()...)
	if n := view.hostsOf(isReweighted); n > 0 {
		v.state("the traffic split changes for " + count(n, "host", "hosts"))
	}
	for _, edits := range view.editsToReview() {
		v.state(edits.statement)
	}
	if n := d.Summary.ToAmbient; n > 0 {
		v.state(count(n, "workload moves", "workloads move") + " from sidecars to ambient mode")
	}
	if !view.endangersRequests() {
		v.statements = append(v.statements, proxyCounts(d)...)
	}
	if d.Filter != "" {
		v.state("only proxies that match \"" + d.Filter + "\" are shown")
	}
	return &v
}

// labelOf starts the headline. The result selects the label, and the effects only choose among the labels of that result.
// A report from the Go library has no result.
func labelOf(d *result.Diff, e effects) diffVerdict {
	fails, unknown, matched := len(e.failures) > 0, len(e.unknowns) > 0, strings.Join(matchedConditions(d), ",")
	startsWithWarning := len(e.warnings) > 0 && len(e.unreachable)+len(e.unknowns)+len(e.accepted) == 0
	switch {
	case foundNoProxies(d) && !fails:
		return diffVerdict{textui.Warning, "NOTHING COMPARED:", nil}
	case d.Result == result.GateIncomplete, d.Result == "" && unknown && !fails:
		return diffVerdict{textui.Warning, textui.Incomplete, nil}
	case d.Result == result.GatePassed && (fails || unknown):
		return diffVerdict{textui.Warning, "PASSED:", statements{"no --fail-on condition matches"}}
	case fails:
		return diffVerdict{textui.Error, "BREAKING:", nil}
	case matched == unreachableCondition && len(e.unreachable) > 0, matched == "lost" && startsWithWarning:
		return diffVerdict{textui.Error, "FAILED:", nil}
	case failsOnlyOnMemory(d):
		return diffVerdict{textui.Error, "FAILED:", statements{"proxy memory grows by more than --fail-on " + matched + " allows"}}
	case sizeGate(d) != nil:
		return diffVerdict{textui.Error, "FAILED:", statements{sizeGateText(d, sizeGate(d))}}
	case matched == "finding" && len(d.Findings.New) > 0:
		return diffVerdict{textui.Error, "FAILED:", statements{newFindingText(d.Findings.New)}}
	case matched != "":
		return diffVerdict{textui.Error, "FAILED:", statements{"the change matches --fail-on " + matched}}
	case len(e.accepted) > 0 && !unknown && len(e.unreachable) == 0:
		return diffVerdict{textui.Success, "ACCEPTED:", nil}
	case len(e.warnings)+len(e.unreachable) > 0 || unknown:
		return diffVerdict{textui.Warning, "WARNING:", nil}
	}
	return diffVerdict{}
}

// newFindingText states the first finding, which is the most severe.
func newFindingText(findings []result.Finding) string {
	first := &findings[0]
	text := "new lint finding " + first.Rule + " in " + refName(first.Object) + ": " + ends(first.Message)
	if len(findings) > 1 {
		text += " (" + count(len(findings)-1, "more finding", "more findings") + " below)"
	}
	return text
}

func matchedConditions(d *result.Diff) (matched []string) {
	for _, g := range d.Gates {
		if g.Result == result.GateFailed {
			matched = append(matched, g.Condition)
		}
	}
	return matched
}

// endangersRequests reports whether the headline is about requests that may fail. It then omits the proxy counts.
func (v *diffView) endangersRequests() bool {
	return v.hostsOf(hasFate(result.CallFails))+v.hostsOf(isUnreachable) > 0 || v.Result == result.GateIncomplete
}

func (v *diffView) acceptedText() string {
	hosts := map[string]bool{}
	for i := range v.Calls {
		if c := &v.Calls[i]; c.Accepted != nil {
			hosts[hostOfCall(c)] = true
		}
	}
	if len(hosts) == 0 {
		return "the results under \"" + acceptedHeading + "\" are intended"
	}
	if v.Result == result.GateFailed {
		return "a separate effect on requests to " + count(len(hosts), "host", "hosts") + " is intended"
	}
	return "the effect on requests to " + count(len(hosts), "host", "hosts") + " is intended"
}

// isReweighted excludes a passthrough request that gains a route, because it had no traffic split.
func isReweighted(c *result.CallChange) bool {
	return c.Fate == result.CallElsewhere && !c.Rerouted() && len(c.Before.AnsweredBy) > 0
}

func hasProvenFailure(d *result.Diff) bool {
	return slices.ContainsFunc(d.Proven().Calls, func(c result.CallChange) bool { return c.Fate == result.CallFails })
}

func (v *diffView) failures(d *result.Diff) (s statements) {
	if hasProvenFailure(d) {
		narrows := v.narrowsAccess() // nothing shows that clients send the requests that are now denied
		restricted := func(c *result.CallChange) bool { return c.Fate == result.CallFails && narrows && v.showsAsAccess(c) }
		if hosts := v.byHost(func(c *result.CallChange) bool { return c.Fate == result.CallFails && !restricted(c) }); len(hosts) > 0 {
			s.state("requests to " + hostsText(hosts, v.hostWithClients) + " will fail")
		}
		if narrows {
			s.state("policies restrict access to " + hostsText(v.byHost(restricted), shortHost))
		}
	}
	if d.Proven().Summary.Rejected > 0 {
		s.state("Envoy will reject the new configuration")
	}
	return s
}

func (v *diffView) unknowns(d *result.Diff) (s statements) {
	if requests := v.requestsTo(hasFate(result.CallFails)); requests != "" && !hasProvenFailure(d) {
		s.state(requests + " might fail")
	}
	if foundNoProxies(d) {
		s.state(nothingCompared)
	}
	if reasons := v.reasons(); len(reasons) > 0 {
		isFirst := len(s) == 0 && d.Result == result.GateIncomplete && v.hostsOf(hasFate(result.CallFails))+v.hostsOf(isUnreachable) == 0
		s.state(v.reasonText(reasons, isFirst))
	}
	if n := d.Summary.Unknown; n > 0 {
		s.state("the effect of " + count(n, "changed resource", "changed resources") + " is unknown")
	}
	if d.NotJudged != "" {
		s.state("requests were not analyzed (" + d.NotJudged + ")")
	}
	if requests := v.requestsTo(hasFate(result.CallUnjudged)); requests != "" {
		s.state("the outcome of " + requests + " is unknown")
	}
	if len(s) == 0 && d.Result == result.GateIncomplete { // --type hides the reason
		s.state(incompleteText)
	}
	return s
}

// warnings starts with those that can match --fail-on lost.
func (v *diffView) warnings(d *result.Diff) (s statements) {
	if requests := v.requestsTo(hasFate(result.CallPassedOn)); requests != "" {
		s.state(requests + " will become passthrough traffic")
	}
	if n := d.Summary.WithoutProxy; n > 0 {
		s.state(count(n, "workload", "workloads") + " will run without a proxy")
	}
	if hosts := v.byHost((*result.CallChange).Admitted); len(hosts) > 0 {
		s.state("access to " + hostsText(hosts, shortHost) + " is opened")
	}
	if requests := v.requestsTo((*result.CallChange).Rerouted); requests != "" && !v.endangersRequests() {
		s.state(requests + " will go to a different service")
	}
	if changesSourceRanges(d) {
		s.state("a load balancer will allow different client addresses (loadBalancerSourceRanges)")
	}
	if d.Order.Unsafe != "" {
		s.state("traffic is dropped temporarily, no matter in which order you apply the changed resources")
	}
	return s
}

func changesSourceRanges(d *result.Diff) bool {
	return slices.ContainsFunc(d.Inputs, func(in result.Input) bool {
		return slices.ContainsFunc(in.Fields, func(f result.FieldChange) bool {
			return strings.HasPrefix(f.Path, "spec.loadBalancerSourceRanges")
		})
	})
}

func proxyCounts(d *result.Diff) (counts statements) {
	s := d.Summary
	emptied := ""
	if s.Emptied > 0 && s.Emptied+s.IdleRemoved > s.ToAmbient {
		emptied = ". " + count(s.Emptied, "workload has", "workloads have") + " no proxies left"
	}
	switch proxies := count(s.Proxies, "proxy", "proxies"); {
	case d.Unchanged:
		counts.state("no difference")
	case compared(s)+s.IdleChanged+s.IdleAdded+s.IdleRemoved+len(d.Calls) == 0 && effect.HasRealProxies(d):
		counts.state("no difference for idle workloads")
	case compared(s) == 0, s.Proxies == 0 && s.ToAmbient > 0:
	case s.Proxies == 0:
		counts.state("every proxy is either added or removed by the change")
	case s.Changed > 0 && s.Removed > 0:
		counts.state(fmt.Sprintf("of %s proxies, %s removed and %s%s",
			withCommas(s.Proxies+s.Removed), count(s.Removed, "is", "are"), count(s.Changed, "changes", "change"), emptied))
	case s.Changed > 0:
		counts.state(fmt.Sprintf("%s of %s %s", withCommas(s.Changed), proxies, verb(s.Changed, "changes", "change")))
	case s.Unknown > 0:
		counts.state("no known difference for " + proxies)
	case len(d.Calls) > 0 || s.IdleChanged+s.AssumedChanged+s.WithoutProxy > 0 || changesSourceRanges(d) || memoryChangeText(s.Memory) != "":
		counts.state("the configuration of " + proxies + " is unchanged")
	default:
		counts.state("no difference for " + proxies)
	}
	if s.IdleChanged > 0 {
		counts.state(count(s.IdleChanged, "idle workload changes", "idle workloads change"))
	}
	if s.AssumedChanged > 0 || s.AssumedSidecars > 0 && !effect.HasRealProxies(d) {
		counts.state(assumedCount(s))
	}
	if s.Added > 0 {
		counts.state(count(s.Added, "proxy", "proxies") + " added")
	}
	if s.Removed > 0 && s.Changed == 0 {
		counts.state(count(s.Removed, "proxy", "proxies") + " removed" + emptied)
	}
	if s.IdleAdded > 0 {
		counts.state(count(s.IdleAdded, "idle workload gains a proxy", "idle workloads gain a proxy"))
	}
	if s.IdleRemoved > 0 {
		counts.state(count(s.IdleRemoved, "idle workload loses its proxy", "idle workloads lose their proxies"))
	}
	return counts
}

// sharedCause describes the one input that causes every reported change, or returns "" if there is no such input.
func (v *diffView) sharedCause() string {
	var causes [][]string
	for i := range v.Calls {
		if v.Calls[i].Unconfirmed {
			return ""
		}
		causes = append(causes, v.Calls[i].Causes)
	}
	for i := range v.Changes {
		causes = append(causes, v.Changes[i].Inputs)
	}
	if len(causes) == 0 {
		return ""
	}
	for _, proxies := range slices.Concat(v.Gone, v.New) {
		causes = append(causes, proxies.Inputs)
	}
	if causes = slices.CompactFunc(causes, slices.Equal); len(causes) != 1 || len(causes[0]) != 1 || v.inputs[causes[0][0]] == nil {
		return ""
	}
	return v.because([]*result.Input{v.inputs[causes[0][0]]}, "")
}
