package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

const nothingCompared = "the mesh has no proxies before or after the change (no pod has an istio-proxy container, " +
	"and no workload has sidecar injection enabled)"

// foundNoProxies is false for an environment that is unchanged or could not be loaded, because nothing looked for its proxies.
func foundNoProxies(d *result.Diff) bool {
	return compared(d.Summary) == 0 && !d.Unchanged && (d.Environment == "" || d.Head.Label != "")
}

// Verdict summarizes a diff in one line.
func Verdict(d *result.Diff) string {
	v := verdictOf(viewOf(d))
	return strings.TrimSpace(v.label + " " + v.text())
}

// diffVerdict is a list of statements, most severe first. The first one determines the label.
type diffVerdict struct {
	style      textui.Style
	label      string
	statements []string
}

func (v *diffVerdict) add(style textui.Style, label, statement string) {
	if v.label == "" {
		v.style, v.label = style, label
	} else {
		statement = upperFirst(statement)
	}
	v.statements = append(v.statements, statement+".")
}

func (v *diffVerdict) incomplete(statement string) { v.add(textui.Warning, incomplete, statement) }

func (v *diffVerdict) warn(statement string) { v.add(textui.Warning, "WARNING:", statement) }

func (v *diffVerdict) state(statement string) {
	v.statements = append(v.statements, upperFirst(statement)+".")
}

func (v *diffVerdict) text() string { return strings.Join(v.statements, " ") }

// upperFirst capitalizes a phrase that starts with an ASCII character.
func upperFirst(phrase string) string { return strings.ToUpper(phrase[:1]) + phrase[1:] }

// verdictOf summarizes the results that are not accepted.
func verdictOf(view *diffView) *diffVerdict {
	v, d := &diffVerdict{}, view.Unaccepted()
	v.addFailures(view)
	if d.Proven().Summary.Rejected > 0 {
		v.add(textui.Error, breaking, "Envoy will reject the new configuration")
	}
	if foundNoProxies(d) {
		v.add(textui.Warning, "NOTHING COMPARED:", nothingCompared)
	}
	v.addUnknowns(view, d)
	lost := func(g result.Gate) bool { return g.Condition == "lost" && g.Result == result.GateFailed }
	conclusive := v.label == "" && !slices.ContainsFunc(d.Gates, lost)
	accepted := len(view.accepted()) > 0
	if accepted {
		v.add(textui.Success, "ACCEPTED:", view.acceptedText())
	}
	v.addWarnings(view, d)
	if conclusive && accepted {
		v.state("no other failures")
	} else if conclusive && (d.Summary.Changed+d.Summary.ToAmbient > 0 || len(d.Calls) > 0) {
		if v.label == "" {
			v.style, v.label = textui.Success, "No new failures."
		} else {
			v.state("no new failures")
		}
	}
	if n := view.hostsOf(isReweighted); n > 0 {
		v.state("the traffic split changes for " + count(n, "host", "hosts"))
	}
	if len(view.timeouts()) > 0 {
		v.state("timeouts or retries change")
	}
	if n := d.Summary.ToAmbient; n > 0 {
		v.state(count(n, "workload moves", "workloads move") + " from sidecars to ambient mode")
	}
	v.addProxies(d)
	if d.Filter != "" {
		v.state("only proxies that match \"" + d.Filter + "\" are shown")
	}
	v.agreeWith(d)
	return v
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
	return "the effect on requests to " + count(len(hosts), "host", "hosts") + " is intended"
}

// isReweighted excludes a passthrough request that gains a route, because it had no traffic split.
func isReweighted(c *result.CallChange) bool {
	return c.Fate == result.CallElsewhere && !c.Rerouted() && len(c.Before.AnsweredBy) > 0
}

func (v *diffVerdict) addFailures(view *diffView) {
	d, failing := view.Unaccepted(), hasFate(result.CallFails)
	if view.hostsOf(failing) == 0 {
		return
	}
	if !slices.ContainsFunc(d.Proven().Calls, func(c result.CallChange) bool { return failing(&c) }) {
		v.incomplete(view.requestsTo(failing) + " might fail")
		return
	}
	if view.narrowsAccess() { // nothing shows that clients send the requests that are now denied
		failing = func(c *result.CallChange) bool { return c.Fate == result.CallFails && !view.showsAsAccess(c) }
		restricted := view.hostsOf(func(c *result.CallChange) bool { return c.Fate == result.CallFails && view.showsAsAccess(c) })
		defer v.add(textui.Error, breaking, "policies restrict access to "+count(restricted, "host", "hosts"))
	}
	if requests := view.requestsTo(failing); requests != "" {
		v.add(textui.Error, breaking, requests+" will fail")
	}
}

// The labels that imply an exit code.
const (
	breaking   = "BREAKING:"
	incomplete = "INCOMPLETE:"
)

// agreeWith makes the label match the exit code, which also depends on the --fail-on conditions.
func (v *diffVerdict) agreeWith(d *result.Diff) {
	relabel := func(style textui.Style, label, statement string) {
		rest := v.statements
		if len(rest) > 0 {
			rest[0] = upperFirst(rest[0])
		}
		if strings.HasSuffix(v.label, ".") { // a sentence
			rest = append([]string{v.label}, rest...)
		}
		v.style, v.label, v.statements = style, label, append([]string{statement + "."}, rest...)
	}
	var matched []string
	for _, g := range d.Gates {
		if g.Result == result.GateFailed {
			matched = append(matched, g.Condition)
		}
	}
	switch {
	case d.Result == result.GateIncomplete && v.label == breaking:
		v.style, v.label = textui.Warning, incomplete
	case d.Result == result.GatePassed && (v.label == breaking || v.label == incomplete):
		relabel(textui.Warning, "PASSED:", "no --fail-on condition matches")
	case failsOnlyOnMemory(d) && v.label != breaking:
		relabel(textui.Error, "FAILED:", "proxy memory grows by more than --fail-on "+strings.Join(matched, ",")+" allows")
	case len(matched) > 0 && v.label != breaking:
		relabel(textui.Error, "FAILED:", "the change matches --fail-on "+strings.Join(matched, ","))
	case d.Result == result.GateFailed && v.label == incomplete:
		v.label = "WARNING:"
	}
}

func (v *diffVerdict) addUnknowns(view *diffView, d *result.Diff) {
	before := len(v.statements)
	if n := d.Summary.Unknown; n > 0 {
		v.incomplete("the effect of " + count(n, "changed resource", "changed resources") + " is unknown")
	}
	if d.NotJudged != "" {
		v.incomplete("requests were not analyzed (" + d.NotJudged + ")")
	}
	if requests := view.requestsTo(hasFate(result.CallUnjudged)); requests != "" {
		v.incomplete("the outcome of " + requests + " is unknown")
	}
	if len(v.statements) == before && (d.Result == result.GateIncomplete || len(unreadOf(d.Diagnostics, d.Gaps)) > 0) {
		v.incomplete(incompleteText)
	}
}

func (v *diffVerdict) addWarnings(view *diffView, d *result.Diff) {
	if n := view.hostsOf((*result.CallChange).Admitted); n > 0 {
		v.warn("access to " + count(n, "host", "hosts") + " is opened")
	}
	if requests := view.requestsTo((*result.CallChange).Rerouted); requests != "" {
		v.warn(requests + " will go to a different service")
	}
	if requests := view.requestsTo(hasFate(result.CallPassedOn)); requests != "" {
		v.warn(requests + " will become passthrough traffic")
	}
	if n := d.Summary.WithoutProxy; n > 0 {
		v.warn(count(n, "workload", "workloads") + " will run without a proxy")
	}
	if changesSourceRanges(d) {
		v.warn("a load balancer will allow different client addresses (loadBalancerSourceRanges)")
	}
	if d.Order.Unsafe != "" {
		v.warn("traffic is dropped temporarily, no matter in which order you apply the changed resources")
	}
}

func changesSourceRanges(d *result.Diff) bool {
	return slices.ContainsFunc(d.Inputs, func(in result.Input) bool {
		return slices.ContainsFunc(in.Fields, func(f result.FieldChange) bool {
			return strings.HasPrefix(f.Path, "spec.loadBalancerSourceRanges")
		})
	})
}

func (v *diffVerdict) addProxies(d *result.Diff) {
	s := d.Summary
	emptied := ""
	if s.Emptied > s.ToAmbient {
		emptied = ". " + count(s.Emptied, "workload has", "workloads have") + " no proxies left"
	}
	switch proxies := count(s.Proxies, "proxy", "proxies"); {
	case d.Unchanged:
		v.state("no difference")
	case compared(s) == 0, s.Proxies == 0 && s.ToAmbient > 0:
	case s.Proxies == 0:
		v.state("every proxy is either added or removed by the change")
	case s.Changed > 0 && s.Removed > 0:
		v.state(fmt.Sprintf("of %s proxies, %s removed and %s%s",
			withCommas(s.Proxies+s.Removed), count(s.Removed, "is", "are"), count(s.Changed, "changes", "change"), emptied))
	case s.Changed > 0:
		v.state(fmt.Sprintf("%s of %s %s", withCommas(s.Changed), proxies, verb(s.Changed, "changes", "change")))
	case s.Unknown > 0:
		v.state("no known difference for " + proxies)
	case len(d.Calls) > 0 || changesSourceRanges(d) || memoryChangeText(s.Memory) != "":
		v.state("the configuration of " + proxies + " is unchanged")
	default:
		v.state("no difference for " + proxies)
	}
	if s.Added > 0 {
		v.state(count(s.Added, "proxy", "proxies") + " added")
	}
	if s.Removed > 0 && s.Changed == 0 {
		v.state(count(s.Removed, "proxy", "proxies") + " removed" + emptied)
	}
}

func hasFate(fate result.CallFate) func(*result.CallChange) bool {
	return func(c *result.CallChange) bool { return c.Fate == fate }
}

// hostsOf counts the hosts of the matching changes that are not accepted.
func (v *diffView) hostsOf(matches func(*result.CallChange) bool) int {
	hosts := map[string]bool{}
	for i := range v.Calls {
		if c := &v.Calls[i]; c.Accepted == nil && matches(c) {
			hosts[hostOfCall(c)] = true
		}
	}
	return len(hosts)
}

// requestsTo returns "requests to N hosts" for the matching changes, or "" if none match.
func (v *diffView) requestsTo(matches func(*result.CallChange) bool) string {
	if n := v.hostsOf(matches); n > 0 {
		return "requests to " + count(n, "host", "hosts")
	}
	return ""
}

// sharedCause describes the one input that causes every reported change, or returns "" if there is no such input.
func (v *diffView) sharedCause() string {
	var causes [][]string
	for i := range v.Calls {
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
