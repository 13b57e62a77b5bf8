package lint

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/edits"
)

// A mesh-wide change has no focus, but it can leave the input of some expensive rules as it is.
var (
	routingRules = []string{"MA1002", "MA1003", "MA1004", "MA1005", "MA1006", "MA2001", "MA2002"} // read the routes of clients
	serverRules  = []string{"MA1016", "MA1031"}                                                   // read the inbound listeners
)

// unaffectedRules returns rules that have the same findings on both sides of a change of PeerAuthentications or of the Istio version.
func unaffectedRules(base, head *audit.Computation, changed []result.Ref) (ids []string) {
	before, after, places := base.Audit, head.Audit, listedPlaces(changed)
	isOther := func(object result.Ref) bool { return object.Kind != "PeerAuthentication" }
	isListed := func(o result.Object) bool { return isOther(o.Ref) && places[placeOf(o.Ref)] }
	if len(after.Objects) == 0 || slices.ContainsFunc(changed, isOther) || slices.ContainsFunc(after.Objects, isListed) ||
		!edits.OnlyVersion(base.Mesh().Snapshot, head.Mesh().Snapshot) {
		return nil
	}
	if slices.EqualFunc(before.Scopes, after.Scopes, sameRouting) {
		ids = append(ids, routingRules...)
	}
	sameVersion := func(a, b result.Proxy) bool { return a.Version == b.Version }
	if slices.EqualFunc(before.Proxies, after.Proxies, sameVersion) && slices.EqualFunc(before.Groups, after.Groups, sameInbound) {
		ids = append(ids, serverRules...)
	}
	return ids
}

// runAffected runs the unaffected rules only if other findings differ, because an old finding can hide a new or fixed one.
func runAffected(before, after *Pass, rules []*Rule, unaffected []string) {
	isUnaffected := func(r *Rule) bool { return slices.Contains(unaffected, r.ID) }
	runBoth(before, after, nil, slices.DeleteFunc(slices.Clone(rules), isUnaffected))
	if !new(focus).suffices(before, after) {
		runBoth(before, after, nil, slices.DeleteFunc(slices.Clone(rules), func(r *Rule) bool { return !isUnaffected(r) }))
	}
}

func sameRouting(a, b result.Scope) bool {
	samePart := func(x, y result.Part) bool {
		return x.By == y.By && slices.Equal(x.To, y.To) && slices.Equal(x.Domains, y.Domains) && slices.Equal(x.Matches, y.Matches)
	}
	sameParts := func(x, y *result.Resource) bool {
		return x.Name == y.Name && len(x.Parts) == len(y.Parts) &&
			(len(x.Parts) == 0 || &x.Parts[0] == &y.Parts[0] || slices.EqualFunc(x.Parts, y.Parts, samePart))
	}
	sameEndpoints := func(x, y *result.Resource) bool { return x.Name == y.Name && x.Endpoints == y.Endpoints }
	x, y := &a.Resources, &b.Resources
	return slices.EqualFunc(x.LDS, y.LDS, sameParts) && slices.EqualFunc(x.RDS, y.RDS, sameParts) &&
		slices.EqualFunc(x.CDS, y.CDS, sameEndpoints) && slices.EqualFunc(x.EDS, y.EDS, sameEndpoints)
}

// sameInbound relies on the two sides sharing their equal messages. A waypoint's listeners belong to its scope.
func sameInbound(a, b result.Group) bool {
	sameMessage := func(x, y *result.Resource) bool { return x.Message != nil && x.Message == y.Message }
	return a.Kind != result.Waypoint && slices.EqualFunc(a.Resources.LDS, b.Resources.LDS, sameMessage)
}
