package htmlreport

import (
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// lists has the distinct lists that the cells of a table abbreviate.
type lists struct {
	all       [][]string
	positions map[xdslist.Key[string]]int // counted from 1
}

// add returns the position of a cell's list, or 0 if the text omits no name.
func (l *lists) add(cell Cell) int {
	if len(cell.names) == 0 {
		return 0
	}
	key := xdslist.KeyOf(cell.names)
	if position, isKnown := l.positions[key]; isKnown {
		return position
	}
	words := strings.FieldsFunc(cell.text, func(r rune) bool { return strings.ContainsRune(" ,()", r) })
	isOmitted := func(name string) bool { return name != cell.text && !slices.Contains(words, name) }
	if !slices.ContainsFunc(cell.names, isOmitted) {
		return 0
	}
	if l.positions == nil {
		l.positions = map[xdslist.Key[string]]int{}
	}
	l.all = append(l.all, cell.names)
	l.positions[key] = len(l.all)
	return len(l.all)
}

// NameLists stores each name once, because thousands of lists can each have almost every workload.
type NameLists struct {
	Names  []string   `json:"names"`  // sorted
	Ranges [][][2]int `json:"ranges"` // for each list, the first and the last index of each run of names
}

// Lists returns the lists that the cells abbreviate, or nil.
func (t *Table) Lists() *NameLists {
	if len(t.lists.all) == 0 {
		return nil
	}
	indexes := map[string]int{}
	for _, list := range t.lists.all {
		for _, name := range list {
			indexes[name] = 0
		}
	}
	out := &NameLists{}
	for i, name := range slices.Sorted(maps.Keys(indexes)) {
		indexes[name] = i
		out.Names = append(out.Names, textui.Clean(name))
	}
	for _, list := range t.lists.all {
		members := make([]int, len(list))
		for i, name := range list {
			members[i] = indexes[name]
		}
		slices.Sort(members)
		out.Ranges = append(out.Ranges, rangesOf(members))
	}
	return out
}

func rangesOf(sorted []int) (ranges [][2]int) {
	for _, n := range sorted {
		if last := len(ranges) - 1; last >= 0 && n <= ranges[last][1]+1 {
			ranges[last][1] = n
		} else {
			ranges = append(ranges, [2]int{n, n})
		}
	}
	return ranges
}
