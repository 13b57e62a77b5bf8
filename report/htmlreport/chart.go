package htmlreport

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// Chart is the data for exactly one kind of chart. web/src/data.ts mirrors these types.
type Chart struct {
	Title string `json:"-"`
	// Finding is the chart's message in a sentence. It is the caption and the accessible name.
	Finding  string        `json:"finding"`
	Matrix   *Matrix       `json:"matrix,omitempty"`
	Access   *AccessMatrix `json:"access,omitempty"`
	Graph    []Link        `json:"graph,omitempty"`
	Treemap  *Tile         `json:"treemap,omitempty"`
	Changes  []SizeChange  `json:"changes,omitempty"`
	Timeline *Timeline     `json:"timeline,omitempty"`
	Bars     []Bar         `json:"bars,omitempty"`
	// Limit is the size limit to draw with Changes, in bytes per proxy, or 0. The first Above workloads have a proxy that exceeds it.
	Limit int64 `json:"limit,omitempty"`
	Above int   `json:"above,omitempty"`
}

// Matrix shows how much configuration the proxies of each namespace receive for the services of each other.
type Matrix struct {
	Rows    []string     `json:"rows"`
	Proxies []int        `json:"proxies"` // of each row
	Columns []string     `json:"columns"`
	Max     int64        `json:"max"` // bytes per proxy at the darkest shade
	Cells   []MatrixCell `json:"cells"`
	Texts   []string     `json:"texts"` // that the cells refer to by index
}

// MatrixCell is a nonempty cell.
type MatrixCell struct {
	Row      int   `json:"row"`
	Column   int   `json:"column"`
	Bytes    int64 `json:"bytes"` // summed over the row's proxies
	Services int   `json:"services"`
	// Largest has the text index and the bytes per proxy of the largest services.
	Largest    [][2]int64 `json:"largest"`
	ImportedBy []int      `json:"importedBy"`
	Explain    [2]int     `json:"explain"` // client and target arguments, quoted for a shell
}

// Tile is a node of a treemap. Only leaves have bytes.
type Tile struct {
	Name     string `json:"name"`
	Bytes    int64  `json:"bytes,omitempty"`
	Children []Tile `json:"children,omitempty"`
}

// Bar is a size after a step. The first bar of a chart is the size before all steps.
type Bar struct {
	Label string `json:"label"`
	Bytes int64  `json:"bytes"`
}

// Timeline is one quantity over time, with a limit.
type Timeline struct {
	Unit       string   `json:"unit"`
	Series     []Series `json:"series"`
	Limit      float64  `json:"limit"`
	LimitLabel string   `json:"limitLabel"`
	Peak       float64  `json:"peak"` // can fall between two points
}

// Series is a line of (seconds, value) points.
type Series struct {
	Name   string       `json:"name"`
	Points [][2]float64 `json:"points"`
}

// SizeChange is the configuration size of a workload's proxies before and after a change.
type SizeChange struct {
	Workload string `json:"workload"`
	Proxies  int    `json:"proxies"`
	Before   int64  `json:"before"` // bytes per proxy
	After    int64  `json:"after"`
}

func (c SizeChange) magnitude() int64 {
	return max(c.After-c.Before, c.Before-c.After) * int64(c.Proxies)
}

// chartedChanges is how many workloads the before-and-after chart shows.
const chartedChanges = 20

// SizeChanges returns the before-and-after section. It averages the entries for the same workload.
func SizeChanges(groups []SizeChange) Section { return SizeChangesWithLimit(groups, 0) }

// SizeChangesWithLimit also marks the workloads that have a proxy above a limit, and lists them first. The limit is in bytes; 0 is none.
func SizeChangesWithLimit(groups []SizeChange, limit int64) Section {
	sums, isAbove := map[string]SizeChange{}, map[string]bool{}
	for _, g := range groups {
		isAbove[g.Workload] = isAbove[g.Workload] || limit > 0 && g.After > limit
		sum, n := sums[g.Workload], int64(g.Proxies)
		sums[g.Workload] = SizeChange{g.Workload, sum.Proxies + g.Proxies, sum.Before + n*g.Before, sum.After + n*g.After}
	}
	var changes []SizeChange
	for _, sum := range sums {
		if n := int64(sum.Proxies); sum.Before != sum.After {
			changes = append(changes, SizeChange{sum.Workload, sum.Proxies, sum.Before / n, sum.After / n})
		}
	}
	if len(changes) == 0 {
		return Section{}
	}
	slices.SortFunc(changes, func(a, b SizeChange) int {
		return cmp.Or(cmp.Compare(b.magnitude(), a.magnitude()), cmp.Compare(a.Workload, b.Workload))
	})
	top := changes[0]
	finding := fmt.Sprintf("Workload %s has the largest total change in configuration size. Its size per proxy changes from %s to %s.",
		top.Workload, textui.Bytes(top.Before), textui.Bytes(top.After))
	if top.Before == 0 {
		finding = fmt.Sprintf("The new workload %s gets %s of configuration per proxy.", top.Workload, textui.Bytes(top.After))
	}
	above := slices.DeleteFunc(slices.Clone(changes), func(c SizeChange) bool { return !isAbove[c.Workload] })
	changes = slices.Concat(above, slices.DeleteFunc(changes, func(c SizeChange) bool { return isAbove[c.Workload] }))
	if len(above) > 0 {
		finding += " " + textui.Count(len(above), "changed workload is", "changed workloads are") + " above the limit."
	}
	table := NewTable("Configuration size per proxy for all changed workloads", "Workload", "Proxies", "Before", "After", "Change", "Budget")
	table.Collapsed = true
	for _, c := range changes {
		percent := result.Growth{Base: c.Before, Head: c.After}.Percent()
		change, budget := fmt.Sprintf("%+.1f%%", percent), ""
		if c.Before == 0 {
			change = "new"
		}
		if isAbove[c.Workload] {
			budget = "above the limit"
		}
		table.Add(Text(c.Workload), Int(c.Proxies), Bytes(c.Before), Bytes(c.After), Number(int64(1000*percent), change), Text(budget))
	}
	table.omitEmptyColumns()
	if len(changes) > chartedChanges {
		finding += fmt.Sprintf(" The chart shows %d of %s changed workloads.", chartedChanges, textui.Number(len(changes)))
		changes = changes[:chartedChanges]
	}
	chart := Chart{Finding: finding, Changes: changes, Limit: limit, Above: min(len(above), len(changes))}
	return Section{Title: "Before and after", Charts: []Chart{chart}, Tables: []*Table{table}}
}
