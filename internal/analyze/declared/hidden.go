package declared

import (
	"cmp"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// markHidden sets hiddenBy on each HTTP route whose requests all match an earlier route.
func markHidden(routes []*route) {
	type virtualHost struct{ gateway, host, namespace, name string }
	tables := map[virtualHost][]*route{}
	for _, r := range routes {
		key := virtualHost{gateway: r.gateway, host: r.host}
		if r.inMesh || hostname.IsWildcard(r.host) { // a Gateway can give each namespace other hosts under the wildcard
			key.namespace = r.VirtualService.Namespace
		}
		if r.inMesh { // only gateways merge VirtualServices
			key.name = r.VirtualService.Name
		}
		if r.scheme == dataplane.HTTP {
			tables[key] = append(tables[key], r)
		}
	}
	for _, table := range tables {
		markHiddenIn(table)
	}
}

// markHiddenIn examines one virtual host. A gateway merges resources by age, and then moves their catch-all routes to the end
// (Istio pilot/pkg/networking/core/gateway.go, SortVHostRoutes).
func markHiddenIn(table []*route) {
	slices.SortStableFunc(table, func(a, b *route) int { return cmp.Compare(a.VirtualService.Created, b.VirtualService.Created) })
	byMatch := map[routespec.Match]*route{}
	own := map[*mesh.VirtualService]routespec.Earlier{}
	specific, catchAll := routespec.Earlier{}, routespec.Earlier{}
	for _, r := range table {
		vs, merged := r.VirtualService, specific
		if r.IsCatchAll() {
			merged = catchAll
		}
		if own[vs] == nil {
			own[vs] = routespec.Earlier{}
		}
		if first := own[vs].Covering(r.Match); first != nil {
			r.hiddenBy = byMatch[*first]
			continue
		}
		// Manifests do not show which of two existing resources is older. With equal matches, one route is hidden in either order.
		first := merged.Covering(r.Match)
		isKnownOlder := first != nil && first.VirtualService.Created < vs.Created && vs.Created >= 0
		if first != nil && (isKnownOlder || byMatch[*first].requests == r.requests) {
			r.hiddenBy = byMatch[*first]
		}
		byMatch[r.Match] = r
		own[vs].Add(r.Match)
		merged.Add(r.Match)
	}
}

// losesRequests reports whether the route is hidden by one that handles the requests differently.
func (r *route) losesRequests() bool {
	by := r.hiddenBy
	if by == nil || by.SameAction(r.Match) {
		return false
	}
	// While a route moves to another resource, both resources have it.
	sameBackend := func(a, b *networking.Destination) bool {
		return a.GetHost() == b.GetHost() && a.GetSubset() == b.GetSubset()
	}
	isCopy := by.object != r.object && by.requests == r.requests && slices.EqualFunc(by.backends, r.backends, sameBackend)
	return !isCopy
}

// newlyHidden returns the new matches that are hidden on every gateway, and the existing rules that have no match left.
func (c *checker) newlyHidden(base *checker) (failures []*Failure) {
	type rule struct {
		object      result.Ref
		field, host string
	}
	ruleOf := func(r *route) rule {
		field, _, _ := strings.Cut(r.field, ".matches")
		return rule{r.object, field, r.host}
	}
	live := map[rule][]string{} // the conditions of the matches that receive requests
	for _, r := range c.routes {
		if !r.losesRequests() {
			live[ruleOf(r)] = append(live[ruleOf(r)], r.conditions)
		}
	}
	earlier := base.routesByRequests()
	for _, r := range c.routes {
		old, remaining := earlier[r.requests], live[ruleOf(r)]
		switch {
		case slices.Contains(remaining, r.conditions), r.inMesh != isInternal(r.view, r.host):
		case slices.ContainsFunc(old, func(o *route) bool { return o.hiddenBy != nil }):
		case len(old) > 0 && (len(remaining) > 0 || r.hiddenBy.rejects()):
		default:
			f := c.untraced(r)
			f.Reason = RouteHidden
			f.Cause = result.Cause{Object: r.hiddenBy.object, Field: r.hiddenBy.field, Text: "this route matches the same requests first"}
			failures = append(failures, f.of(r, result.HiddenRoute))
		}
	}
	return failures
}

// untraced returns a failure with a typical request and client of a route.
func (c *checker) untraced(r *route) *Failure {
	examples := c.gatewayRequests
	if r.inMesh {
		examples = c.meshRequests
	}
	if list := examples(r); len(list) > 0 {
		return &Failure{Request: list[0], Client: c.Pod(list[0].Source)}
	}
	f := &Failure{Request: c.example(r)}
	f.Request.Source.External = !r.inMesh
	return f
}
