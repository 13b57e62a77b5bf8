package report

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// causeWith returns the first cause of a failure that has a keyword, or the zero value.
func causeWith(c *result.CallChange, word string) result.Cause {
	if i := slices.IndexFunc(c.Why, func(cause result.Cause) bool { return cause.Word == word }); i >= 0 {
		return c.Why[i]
	}
	return result.Cause{}
}

// blockerOf returns the cause whose resource the author can edit to make a request work. The first cause is often only the symptom.
func blockerOf(c *result.CallChange) result.Cause {
	first := cmp.Or(c.Why...)
	switch {
	case first.Object.Kind == "Pod":
		return cmp.Or(causeWith(c, result.CauseNotInjected), first)
	case first.Object.Kind == "Service":
		return cmp.Or(causeWith(c, result.CauseSubsetLabels), first)
	case first.Word == result.CauseNoRules:
		for _, other := range c.Why {
			if other.Object.Kind == first.Object.Kind && other.Word != result.CauseNoRules {
				return other
			}
		}
	}
	return first
}

// remedy returns an instruction, in lower case, for a blocker that is not itself the resource to edit. Otherwise, it returns "".
func remedy(blocker result.Cause) string {
	switch {
	case blocker.Requires.Kind == "ReferenceGrant":
		return "add a ReferenceGrant for " + refName(blocker.Object) + " in namespace " + blocker.Requires.Namespace
	case blocker.Requires.Kind == snapshot.GatewayKind:
		return "allow the route in a listener of " + refText(blocker.Requires)
	case blocker.Word == result.CauseUnknownSubset && blocker.Object.Kind != "DestinationRule":
		return "define the subset in a DestinationRule for " + refText(blocker.Object)
	case blocker.Word == result.CauseNoRules:
		return "allow the blocked clients in " + ownAllowPolicy
	}
	return ""
}

// remedyKind returns the kind of resource that a blocker's remedy edits.
func remedyKind(blocker result.Cause) string {
	if blocker.Word == result.CauseUnknownSubset {
		return "DestinationRule"
	}
	return cmp.Or(blocker.Requires, blocker.Object).Kind
}

// waypointRemedy is like remedy, for a request that the pods behind a waypoint deny. Allowing the client there would not help,
// or would let it skip the waypoint's rules.
func waypointRemedy(c *result.CallChange) string {
	waypoint := causeWith(c, result.CauseWaypointIdentity).Object
	service := causeWith(c, result.CauseWaypointBypassed).Object
	policy := causeWith(c, result.CausePolicyBypassed).Object
	switch {
	case c.After.Reason != result.DeniedByPolicy:
		return ""
	case !waypoint.IsZero():
		return "allow the waypoint's service account (" + refText(waypoint) + ") at the destination's pods"
	case !service.IsZero():
		return "label " + refText(service) + " with istio.io/ingress-use-waypoint=true"
	case !policy.IsZero() && !c.From.Ambient && c.From.Kind != result.Router:
		return "move the clients to ambient mode first, because other clients bypass the waypoint"
	}
	return ""
}

// ownAllowPolicy replaces a default-deny policy in advice, because a rule there would open every workload that it selects.
const ownAllowPolicy = "a new or existing ALLOW AuthorizationPolicy that selects the destination's pods"

// remedies returns the steps that would make the new failures work without reverting the change.
func (v *diffView) remedies() (steps []string) {
	if others := v.forgotten(); len(others) > 0 {
		steps = append(steps, "update "+listText(others, namedClients))
	}
	for _, c := range v.worstFirst(hasFate(result.CallFails)) {
		if step := waypointRemedy(c); step != "" {
			steps = append(steps, step)
			continue
		}
		blocker := blockerOf(c)
		editsRemedy := slices.ContainsFunc(c.Causes, func(id string) bool { // then causeFix already names it
			return v.inputs[id] != nil && v.inputs[id].Ref().Kind == remedyKind(blocker)
		})
		if step := remedy(blocker); step != "" && !editsRemedy {
			steps = append(steps, step)
		}
	}
	steps = distinct(steps)
	return steps[:min(len(steps), namedClients)]
}
