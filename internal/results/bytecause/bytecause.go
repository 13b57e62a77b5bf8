// Package bytecause divides the size changes of a diff among its inputs.
package bytecause

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// ByGroup returns, for some groups, how many bytes each input adds to one of their proxies.
// The causes of a change that was not measured get equal shares.
func ByGroup(d *result.Diff, groups []string) map[string]map[string]int64 {
	byAudience := map[string]map[string]int64{}
	folded := map[string][]string{} // the inputs of folded changes, by audience
	changes := d.Changes
	if len(groups) == 1 {
		changes = ChangesOf(d, groups[0])
	}
	for i := range changes {
		c := &changes[i]
		if byAudience[c.Audience] == nil {
			byAudience[c.Audience] = map[string]int64{}
		}
		switch {
		case c.Measured:
			addAll(byAudience[c.Audience], c.BytesByInput)
		case c.Folded != nil:
			folded[c.Audience] = append(folded[c.Audience], c.Inputs...)
		default:
			addShares(byAudience[c.Audience], c.Inputs, (c.LeastBytes+c.MostBytes)/2)
		}
	}
	byGroup := map[string]map[string]int64{}
	for _, id := range groups {
		byGroup[id] = map[string]int64{}
	}
	foldedOfGroup := map[string][]string{}
	for _, a := range d.Audiences {
		for _, id := range a.Groups {
			if byGroup[id] != nil {
				foldedOfGroup[id] = append(foldedOfGroup[id], folded[a.ID]...)
				addAll(byGroup[id], byAudience[a.ID])
			}
		}
	}
	for i := range d.Groups { // folded changes get the remainder, because expanding them is slow in a large mesh
		g := &d.Groups[i]
		remainder := g.Growth().Delta()
		for _, bytes := range byGroup[g.ID] {
			remainder -= bytes
		}
		addShares(byGroup[g.ID], foldedOfGroup[g.ID], remainder)
	}
	return byGroup
}

// ChangesOf returns the changes of one group, none of them folded.
func ChangesOf(d *result.Diff, group string) []result.Change {
	hasGroup := map[string]bool{}
	for _, a := range d.Audiences {
		hasGroup[a.ID] = slices.Contains(a.Groups, group)
	}
	var changes []result.Change
	for i := range d.Changes {
		if hasGroup[d.Changes[i].Audience] {
			changes = append(changes, d.Changes[i])
		}
	}
	return slices.Collect(xdslist.Expand(changes))
}

func addAll(sums, bytes map[string]int64) {
	for id, n := range bytes {
		sums[id] += n
	}
}

func addShares(byInput map[string]int64, inputs []string, bytes int64) {
	for _, id := range inputs {
		byInput[id] += bytes / int64(len(inputs))
	}
}

// Of returns the main causes of a large change for its workload, largest first.
func Of(d *result.Diff, c *result.SizeChange) []string {
	group := Workload(d, c).ID
	return Main(ByGroup(d, []string{group})[group], Direction(c))
}

// Workload returns the group whose sizes a large change states.
func Workload(d *result.Diff, c *result.SizeChange) *result.DiffGroup {
	isStated := func(g result.DiffGroup) bool { return g.Growth() == c.Bytes && slices.Contains(c.Groups, g.ID) }
	return &d.Groups[slices.IndexFunc(d.Groups, isStated)]
}

// Direction returns 1 for growth, and -1 for a saving.
func Direction(c *result.SizeChange) int64 { return int64(cmp.Compare(c.Bytes.Delta(), 0)) }

// LargestFirst returns the keys that add bytes if direction is 1, and those that remove bytes if it is -1.
func LargestFirst(bytes map[string]int64, direction int64) []string {
	keys := slices.SortedFunc(maps.Keys(bytes), func(x, y string) int {
		return cmp.Or(cmp.Compare(direction*bytes[y], direction*bytes[x]), len(x)-len(y), cmp.Compare(x, y))
	})
	return slices.DeleteFunc(keys, func(key string) bool { return direction*bytes[key] <= 0 })
}

// Main is like LargestFirst, but omits the keys with less than a twentieth of the largest value.
func Main(bytes map[string]int64, direction int64) []string {
	keys := LargestFirst(bytes, direction)
	for i, key := range keys {
		if 20*direction*bytes[key] < direction*bytes[keys[0]] {
			return keys[:i]
		}
	}
	return keys
}
