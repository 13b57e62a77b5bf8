package gatewayapi

import (
	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// part is what a route was made of: a field of an object.
type part struct {
	of    *snapshot.Meta
	field string
}

// tellShadowed notes the matches that no call comes to, as for each of their hosts other
// routes come first that take the same calls (GWA-42, ING-4). Envoy takes the first route
// that matches.
func (t *translation) tellShadowed() {
	before, reached := map[part]string{}, map[part]bool{}
	var shadowed []part // the keys of before, in route order
	for i := range t.out.VirtualServices {
		vs := &t.out.VirtualServices[i]
		all := -1 // the first route that takes everything
		known := map[string][]int{}
		for j, route := range vs.Spec.Http {
			here := part{vs.Origins[j].Object, vs.Origins[j].Field}
			by := all
			if by < 0 {
				by = covering(vs.Spec.Http, known[path(route)], route)
			}
			if by < 0 {
				reached[here] = true
				known[path(route)] = append(known[path(route)], j)
			} else {
				taker := vs.Origins[by].Field
				if by := vs.Origins[by].Object; by != here.of {
					taker = owner{by.Kind, by.Namespace, by.Name}.String() + " " + taker
				}
				if _, seen := before[here]; !seen {
					shadowed = append(shadowed, here)
				}
				if known := before[here]; known == "" || taker < known {
					before[here] = taker
				}
			}
			if all < 0 && takesAll(route) {
				all = j
			}
		}
	}
	for _, here := range shadowed {
		if taker := before[here]; !reached[here] {
			t.idle(here.of, here.field, "GWA-42", here.of.Kind != "Ingress", "the rule is unreachable: "+taker+" matches the same requests first")
		}
	}
}

// covering is the first of some routes with the same path that takes all calls which a
// route matches; -1: none does.
func covering(routes []*networking.HTTPRoute, same []int, route *networking.HTTPRoute) int {
	for _, i := range same {
		if covered(match(routes[i]), match(route)) {
			return i
		}
	}
	return -1
}

func match(route *networking.HTTPRoute) *networking.HTTPMatchRequest {
	if len(route.Match) == 0 {
		return &networking.HTTPMatchRequest{}
	}
	return route.Match[0]
}

// path is equal for routes of the same path.
func path(route *networking.HTTPRoute) string { return match(route).GetUri().String() }

// covered reports that a match has no condition that another one lacks, but for the path.
func covered(x, y *networking.HTTPMatchRequest) bool {
	same := func(a, b *networking.StringMatch) bool { return proto.Equal(a, b) }
	within := func(few, many map[string]*networking.StringMatch) bool {
		for name := range few {
			if other, has := many[name]; !has || !same(few[name], other) {
				return false
			}
		}
		return true
	}
	return (x.Method == nil || same(x.Method, y.Method)) && within(x.Headers, y.Headers) && within(x.QueryParams, y.QueryParams)
}

// takesAll reports a route after which istiod leaves out the others (RDS-11).
func takesAll(route *networking.HTTPRoute) bool {
	m := match(route)
	return (m.Uri == nil || m.Uri.GetPrefix() == "/") && m.Method == nil && len(m.Headers)+len(m.QueryParams) == 0
}
