package costtext

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// RankedRow is one resource, or several similar ones.
type RankedRow struct {
	*result.ResourceCost
	Name    string
	Members []string // the names of merged resources
}

// CompleteRanking has every resource in exactly one row, largest first. It merges the same resources as Costs.Largest,
// but has no remainder, whose sum would outrank the resources that stand out.
func CompleteRanking(c *result.Costs) (rows []RankedRow) {
	members := map[int][]string{} // by position in Costs.Largest
	for i := range c.Resources {
		r := &c.Resources[i]
		position := r.LargestRow - 1
		if position >= 0 && c.Largest[position].Merged > 0 && !isRemainder(c.Largest, position) {
			members[position] = append(members[position], Name(r))
		} else {
			rows = append(rows, RankedRow{ResourceCost: r, Name: RankedName(c.Resources, i)})
		}
	}
	for i := range c.Largest {
		if members[i] != nil {
			rows = append(rows, RankedRow{ResourceCost: &c.Largest[i], Name: RankedName(c.Largest, i), Members: members[i]})
		}
	}
	slices.SortStableFunc(rows, func(a, b RankedRow) int { return cmp.Compare(b.Total, a.Total) })
	return rows
}
