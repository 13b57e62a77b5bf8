package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

const nothingCompared = "the mesh has no proxies before or after the change (no pod has an istio-proxy container, " +
	"and no workload has sidecar injection enabled)"

// noNewFailures is the only label that is a complete sentence.
const noNewFailures = "No new failures."

const (
	rejectionText    = "Envoy will reject the new configuration"
	sourceRangesText = "a load balancer will allow different client addresses (loadBalancerSourceRanges)"
	unsafeOrderText  = "traffic is dropped temporarily, no matter in which order you apply the changed resources"
)

func toAmbientText(workloads int) string {
	return count(workloads, "workload moves", "workloads move") + " from sidecars to ambient mode"
}

func filterStatements(filter string) statements {
	return statements{"only proxies that match \"" + filter + "\" were checked", "to check all, " + widerSelection(filter)}
}

func uncheckedFilesText(files []string) string {
	if len(files) == 1 {
		return "the change to " + files[0] + " was not checked, because no environment reads that file"
	}
	return "the changes to " + listText(files, namedClients) + " were not checked, because no environment reads those files"
}

// widerSelection keeps -n, because it is also the namespace of the manifests that have none.
func widerSelection(filter string) string {
	switch args := strings.Fields(filter); {
	case !slices.Contains(args, "-n"):
		return "omit that selection"
	case len(args) == 2:
		return "add -A"
	}
	return "add -A, and omit the selection other than -n"
}

// newFindingText states one finding, and counts the others.
func newFindingText(first *result.Finding, others int) string {
	text := "new lint finding " + first.Rule + " in " + refName(first.Object) + ": " + ends(first.Message)
	if others > 0 {
		text += " (" + count(others, "more finding", "more findings") + " below)"
	}
	return text
}

func (v *diffView) matchedConditions() (matched []string) {
	for _, r := range v.reasons {
		if r.Kind == result.ReasonCondition {
			matched = append(matched, r.Condition)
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
	if len(hosts) == 0 && v.acceptsGrowth() && !v.exceedsLimit() {
		return "the growth is intended"
	}
	if len(hosts) == 0 {
		return "the results that are listed below as accepted are intended"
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

func bypassesGateway(c *result.CallChange) bool { return c.BypassedGateway != "" }

// predictsFailure selects the mistakes, the errors, and the warnings of the MA1xxx rules, which are about failing requests.
func predictsFailure(f result.Finding) bool {
	warnsOfFailure := f.Severity == result.SeverityWarning && strings.HasPrefix(f.Rule, "MA1")
	return f.Mistake || f.Severity == result.SeverityError || warnsOfFailure
}

// statesFailure reports whether the headline already has a problem that a new lint finding would probably repeat.
func (v *diffView) statesFailure() bool {
	matched := v.matchedConditions()
	hasFailure := v.endangersRequests() || v.Summary.Rejected > 0 || len(v.accepted()) > 0
	matchesFailure := slices.Contains(matched, "lost") || slices.Equal(matched, []string{"finding"}) ||
		slices.Equal(matched, []string{unreachableCondition})
	return hasFailure || matchesFailure
}

func changesSourceRanges(d *result.Diff) bool {
	return slices.ContainsFunc(d.Inputs, func(in result.Input) bool {
		return slices.ContainsFunc(in.Fields, func(f result.FieldChange) bool {
			return strings.HasPrefix(f.Path, "spec.loadBalancerSourceRanges")
		})
	})
}

// sharedCause returns the one input that causes every reported change, or nil if there is no such input.
func (v *diffView) sharedCause() *result.Input {
	var causes [][]string
	for i := range v.Calls {
		if v.Calls[i].Unconfirmed {
			return nil
		}
		causes = append(causes, v.Calls[i].Causes)
	}
	for i := range v.Changes {
		c := &v.Changes[i]
		if proven := v.proven.of(c); len(proven) > 0 || !c.Assumed {
			causes = append(causes, proven)
		}
	}
	if len(causes) == 0 {
		return nil
	}
	for _, proxies := range slices.Concat(v.Gone, v.New) {
		causes = append(causes, proxies.Inputs)
	}
	causes = slices.CompactFunc(causes, slices.Equal)
	if len(causes) != 1 || len(causes[0]) != 1 {
		return nil
	}
	return v.inputs[causes[0][0]]
}

// matchesCondition takes the name of a --fail-on condition, without its limit.
func (v *diffView) matchesCondition(name string) bool {
	return slices.ContainsFunc(v.matchedConditions(), func(condition string) bool {
		return condition == name || strings.HasPrefix(condition, name+">")
	})
}

// isBlockedByRequests reports whether the author must deal with requests that can fail before anything else.
func (v *diffView) isBlockedByRequests() bool {
	return v.Result != result.GatePassed && v.endangersRequests()
}
