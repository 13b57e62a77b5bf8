package costtext

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// isRemainder reports whether a row of a ranking stands for the other resources of its kind.
func isRemainder(rows []result.ResourceCost, i int) bool {
	isSameKind := func(other result.ResourceCost) bool { return other.Object.Kind == rows[i].Object.Kind }
	return rows[i].Namespaces > 0 && slices.ContainsFunc(rows[:i], isSameKind)
}

// WithCompleteRemainders adds each resource that a shortened ranking omits to the remainder of its kind, if there is one.
func WithCompleteRemainders(rows, resources []result.ResourceCost) []result.ResourceCost {
	rows = slices.Clone(rows)
	for i := range rows {
		row := &rows[i]
		if !isRemainder(rows, i) {
			continue
		}
		all := sumOfKind(resources, row.Object.Kind)
		shown := sumOfKind(rows, row.Object.Kind)
		if all.Merged <= shown.Merged {
			continue
		}
		row.Merged += all.Merged - shown.Merged
		row.Total += all.Total - shown.Total
		row.Unused += all.Unused - shown.Unused
		row.Why = textui.Bytes(row.Total/int64(row.Merged)) + " on average"
		row.ShortWhy = ""
	}
	return rows
}

func sumOfKind(list []result.ResourceCost, kind string) (sum result.ResourceCost) {
	for i := range list {
		if r := &list[i]; r.Object.Kind == kind {
			sum.Merged += max(r.Merged, 1)
			sum.Total += r.Total
			sum.Unused += r.Unused
		}
	}
	return sum
}
