package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/costtext"
)

// resourceTable ranks resources by the configuration that they cause.
type resourceTable struct {
	title        string
	total        int64 // bytes
	width        int   // 0: no limit
	hasUnused    bool
	shortensName bool
	shortensWhy  bool // instead of wrapping it
	// hasSingleLines keeps each row on one line, even if that is too wide, so that grep finds all of it.
	hasSingleLines bool
}

// resourceTableOf returns the table for a report on a whole mesh.
func resourceTableOf(title string, a *result.Audit, o ScopeOptions) resourceTable {
	return resourceTable{
		title: title, total: a.Mesh.Totals.Bytes, width: o.Width, hasUnused: costtext.HasUnused(a), shortensName: o.tableWidth() > 0,
	}
}

func (t resourceTable) print(w *textui.Printer, list []result.ResourceCost) {
	w.Blank()
	if len(list) == 0 {
		return
	}
	rows := [][]string{{t.title, "TOTAL", "SHARE", "UNUSED", "WHY"}}
	for i := range list {
		r := &list[i]
		rows = append(rows, []string{
			Clean(costtext.RankedName(list, i)), bytesText(r.Total), costtext.Share(r.Total, t.total), costtext.UnusedResources(r), r.Why,
		})
	}
	if !t.hasUnused {
		column := slices.Index(rows[0], "UNUSED")
		for i := range rows {
			rows[i] = slices.Delete(rows[i], column, column+1)
		}
	}
	if t.shortensName {
		shortenNames(rows, t.width)
	}
	if t.shortensWhy {
		shortenWhy(rows, t.width)
	}
	if t.hasSingleLines {
		w.Table(rows)
	} else {
		printWrapped(w, rows, t.width)
	}
}

// shortenNames makes room for the last column. It shortens an ordinary name only if that column would otherwise move to a second line.
func shortenNames(rows [][]string, width int) {
	const ordinaryName, shortestName = 44, 34
	last := len(rows[0]) - 1
	shared := width - tableWidth(rows) + columnWidth(rows, 0) + columnWidth(rows, last)
	room := max(shared-columnWidth(rows, last), min(ordinaryName, shared-narrowestColumn), shortestName)
	for _, row := range rows {
		row[0] = shortenMiddle(row[0], room)
	}
}

// shortenMiddle keeps the kind and namespace at the start of a name, and the end, in which generated names differ.
func shortenMiddle(name string, width int) string {
	r := []rune(name)
	if len(r) <= width {
		return name
	}
	tail := width / 3
	return string(r[:width-tail-1]) + "…" + string(r[len(r)-tail:])
}

// shortenWhy omits the longest facts of each row until it fits on one line. The first fact always stays.
func shortenWhy(rows [][]string, width int) {
	last := len(rows[0]) - 1
	room := width - tableWidth(rows) + columnWidth(rows, last)
	for _, row := range rows {
		facts := strings.Split(row[last], ", ")
		for len(facts) > 1 && textui.Width(row[last]) > room {
			longest := slices.MaxFunc(facts[1:], func(x, y string) int { return len(x) - len(y) })
			i := 1 + slices.Index(facts[1:], longest)
			facts = slices.Delete(facts, i, i+1)
			row[last] = strings.Join(facts, ", ")
		}
	}
}

// largest returns the n largest entries, and all others with at least 10% of the total, in their original order.
func largest(c *result.Costs, n int, total int64) []result.ResourceCost {
	bySize := slices.SortedStableFunc(slices.Values(c.Largest), func(x, y result.ResourceCost) int { return cmp.Compare(y.Total, x.Total) })
	omitted := bySize[min(len(bySize), n):]
	shown := slices.DeleteFunc(slices.Clone(c.Largest), func(r result.ResourceCost) bool {
		const roundsToTenPercent = 0.095
		return float64(r.Total) < roundsToTenPercent*float64(total) && slices.Contains(omitted, r)
	})
	return costtext.WithCompleteRemainders(shown, c.Resources)
}

// printUnusedAdvice follows a table with the column UNUSED.
func printUnusedAdvice(w *textui.Printer, a *result.Audit) {
	if costtext.HasUnused(a) {
		w.Text(costtext.UnusedAdvice(a))
	}
}
