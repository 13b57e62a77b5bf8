package livecluster

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// Forbidden is the code of a gap for a request that the API server denied.
const Forbidden result.GapCode = "forbidden"

// IsUnread reports whether resources of one of the kinds could not be read.
func IsUnread(gaps []result.Gap, kinds ...string) bool {
	return slices.ContainsFunc(gaps, func(g result.Gap) bool { return g.Kind == result.Unread && slices.Contains(kinds, g.Object.Kind) })
}

// DescribeKinds names the kinds of one or more gaps, as in "Sidecar resources and 30 other kinds".
// It starts with the kind whose absence changes a report most.
func DescribeKinds(gaps []result.Gap) string {
	kinds := map[string]bool{}
	for i := range gaps {
		kinds[gaps[i].Object.Kind] = true
	}
	preferred := []string{"Pod", "Service", "Sidecar", "VirtualService", gaps[0].Object.Kind}
	text := preferred[slices.IndexFunc(preferred, func(kind string) bool { return kinds[kind] })] + " resources"
	if len(kinds) > 1 {
		text += " and " + textui.Count(len(kinds)-1, "other kind", "other kinds")
	}
	return text
}

// MergeForbidden replaces the errors of several denied requests with one gap, because a missing role causes them all.
func MergeForbidden(gaps []result.Gap) []result.Gap {
	var forbidden, others []result.Gap
	for _, gap := range gaps {
		if gap.Kind == result.Unread && gap.Code == Forbidden {
			forbidden = append(forbidden, gap)
		} else {
			others = append(others, gap)
		}
	}
	if len(forbidden) < 2 {
		return gaps
	}
	merged := result.Gap{
		Kind: result.Unread, Code: Forbidden, Text: "access to " + DescribeKinds(forbidden) + " is forbidden (use --all to list the errors)",
	}
	return append([]result.Gap{merged}, others...)
}
