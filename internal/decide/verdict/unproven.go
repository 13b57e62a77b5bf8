package verdict

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// dropUnproven removes the changed requests that might result from unread input. A resource that could not be read only looks deleted.
func dropUnproven(d *result.Diff) {
	isProven := d.Unaccepted().ProvenCalls()
	if isProven == nil {
		return
	}
	var calls []result.CallChange
	positions := map[int]int{}
	for i := range d.Calls {
		if c := &d.Calls[i]; isProven(c) || c.Accepted != nil {
			positions[i] = len(calls)
			calls = append(calls, *c)
		}
	}
	var rows []result.AccessChange
	changes := map[result.AccessTarget]bool{}
	for _, row := range d.Access {
		earlier := row.Calls
		row.Calls = []int{}
		for _, i := range earlier {
			if position, isKept := positions[i]; isKept {
				row.Calls = append(row.Calls, position)
				changes[row.AccessTarget] = true
			}
		}
		if len(row.Calls) > 0 || row.Change == result.AccessKept {
			rows = append(rows, row)
		}
	}
	d.Calls = append(d.Calls[:0], calls...)
	d.Access = slices.DeleteFunc(rows, func(row result.AccessChange) bool { return !changes[row.AccessTarget] })
}
