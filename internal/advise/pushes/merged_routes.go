package pushes

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// mergedRoutes returns the routes or Ingresses from which istiod generated a VirtualService, if there are several.
func mergedRoutes(vs *mesh.VirtualService) (routes []result.Ref) {
	if vs.MadeOf == nil {
		return nil
	}
	for _, origin := range vs.Origins {
		routes = append(routes, origin.Object.Ref())
	}
	slices.SortFunc(routes, func(a, b result.Ref) int { return cmp.Compare(refName(a), refName(b)) })
	routes = slices.CompactFunc(routes, func(a, b result.Ref) bool { return refName(a) == refName(b) })
	if len(routes) < 2 {
		return nil
	}
	return routes
}

// mergedName names the row of merged routes. It is empty if there are none.
func mergedName(routes []result.Ref) string {
	const maxNames = 2
	if len(routes) > maxNames {
		return refName(routes[0]) + " or one of " + textui.Count(len(routes)-1, "other route", "other routes")
	}
	return strings.Join(refNames(routes), " or ")
}

func refNames(refs []result.Ref) (names []string) {
	for _, ref := range refs {
		names = append(names, refName(ref))
	}
	return names
}
