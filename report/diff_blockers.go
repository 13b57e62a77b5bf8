package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

const guessedNamespaceStep = "Some manifests have no namespace, so mesh-audit assumes default. Specify another one with -n."

// missingEntryStep names the NetworkPolicies or the Gateway that block a request, and what each lacks. It can return "".
func (v *diffView) missingEntryStep(c *result.CallChange) string {
	var steps []string
	for _, blocker := range c.Why {
		object := v.refText(cmp.Or(blocker.Requires, blocker.Object))
		switch {
		case blocker.Missing == "" || blocker.Word == result.CauseStaleRoute:
		case c.HasGuessedNamespace && blocker.Missing != c.Host: // the entry might name that namespace
			steps = append(steps, "Allow the requests in "+object+".")
		case blocker.Object.Kind == "NetworkPolicy":
			steps = append(steps, "The requests are blocked by "+object+". Add "+blocker.Missing+".")
		case cmp.Or(blocker.Requires, blocker.Object).Kind == "Gateway":
			steps = append(steps, "Add "+blocker.Missing+" to the hosts of "+object+".")
		default:
			steps = append(steps, "Add "+blocker.Missing+" to "+object+".")
		}
	}
	return joinSentences(steps...)
}

// lacksOnlyRule reports whether a rule in the destination's own AuthorizationPolicy would let a request through.
// It would not help a client that lacks an identity or a token, and is unsafe for one that bypasses a waypoint.
func lacksOnlyRule(c *result.CallChange) bool {
	isOtherCause := func(cause result.Cause) bool {
		return cause.Object.Kind != "AuthorizationPolicy" || cause.Word == result.CausePolicyBypassed
	}
	return !causeWith(c, result.CauseOwnPolicy).Object.IsZero() && !slices.ContainsFunc(c.Why, isOtherCause)
}

// blockerFix returns the edits that some new failures lack. It returns "" if the change itself is the likelier mistake.
func (v *diffView) blockerFix(calls []*result.CallChange) string {
	if step := v.staleRouteStep(calls); step != "" {
		return step + " Otherwise, " + lowerFirst(v.editFix(calls))
	}
	if former := formerClientsOf(calls); len(former) > 0 && !slices.ContainsFunc(calls, mayStillBeSent) {
		return "The change also removes the address from " + listText(former, namedClients) + ", and no other client is known. " +
			"The old pods still send requests until they are replaced. If those may fail, accept the change."
	}
	var steps []string
	for _, c := range calls {
		if !hasKnownClient(c) && c.From.Kind != result.Router {
			continue // an example client is no reason to open anything
		}
		if v.missingEntryStep(c) == "" || v.editsBlocker(c) {
			return ""
		}
		steps = append(steps, v.missingEntryStep(c))
	}
	steps = distinct(steps)
	if len(steps) == 0 || len(steps) > namedHosts {
		return ""
	}
	return joinSentences(steps...) + " Otherwise, revert " + v.causesText(calls) + "."
}

// editsBlocker reports whether a request fails because the change edits or removes a resource of the blocker's kind.
func (v *diffView) editsBlocker(c *result.CallChange) bool {
	return slices.ContainsFunc(c.Causes, func(id string) bool {
		in := v.inputs[id]
		return in != nil && in.Base.Kind == c.Why[0].Object.Kind
	})
}

// staleRouteStep names the routes to the Services that the change removes or renames. It can return "".
func (v *diffView) staleRouteStep(calls []*result.CallChange) string {
	routes := slices.Concat(mapped(calls, func(c *result.CallChange) []result.Cause { return c.Why })...)
	routes = slices.DeleteFunc(routes, func(route result.Cause) bool { return route.Word != result.CauseStaleRoute })
	var steps []string
	for _, toService := range groupBy(routes, func(route result.Cause) string { return route.MissingHost }) {
		name, _, _ := strings.Cut(toService[0].MissingHost, ".")
		objects := listText(distinct(mapped(toService, func(route result.Cause) string { return v.refText(route.Object) })), namedClients)
		if successor := toService[0].Missing; successor != "" {
			steps = append(steps, "Replace "+name+" with "+successor+" in "+objects+".")
		} else {
			steps = append(steps, "Change or remove the route to "+name+" in "+objects+".")
		}
	}
	return joinSentences(steps[:min(len(steps), namedHosts)]...)
}

// formerClientsOf returns nil unless the change removes an address for each of the hosts.
func formerClientsOf(calls []*result.CallChange) (clients []string) {
	for _, toHost := range groupBy(calls, hostOfCall) {
		before := len(clients)
		for _, c := range toHost {
			clients = append(clients, mapped(c.FormerClients, func(known result.KnownClient) string { return known.Client })...)
		}
		if len(clients) == before {
			return nil
		}
	}
	return distinct(clients)
}

// mayStillBeSent is true for a request with a known client, and for one that a gateway or a proxy sends.
func mayStillBeSent(c *result.CallChange) bool {
	return hasKnownClient(c) || c.From.Kind == result.Router || c.Call.ByProxy
}

// withGuessedNamespace says that a failure rests on a guess, unless a repair or the reason for its absence already covers that.
func (v *diffView) withGuessedNamespace(step nextStep, f *changeFinding) nextStep {
	isGuess := func(c *result.CallChange) bool {
		return c.HasGuessedNamespace && (c.Fate == result.CallFails || isUnreachable(c))
	}
	restsOnGuess := v.Result == result.GateFailed && v.hostsOf(isGuess) > 0
	isCovered := len(v.Repair) > 0 || slices.ContainsFunc(f.requests, func(c *result.CallChange) bool { return c.RepairNote != "" })
	if restsOnGuess && !isCovered && step.remedy == "" {
		step.text = joinSentences(step.text, guessedNamespaceStep)
	}
	return step
}
