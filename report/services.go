package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/report/costtext"
)

// Fanout writes the table of services: who receives each and what it weighs.
func Fanout(out io.Writer, a *result.Audit, o ScopeOptions) error {
	if hasOnlyAssumed(a) {
		return Scope(out, a, o)
	}
	a = unseen.WithoutSidecars(a)
	w := textui.New(out, o.Width, o.Color)
	printHeadline(w, a, o)
	w.Blank()
	services(w, a, limit(o.All, fanoutRows), o.tableWidth())
	w.Paragraph(hostAndResourceSizes)
	return finishScope(w, a, o)
}

// services writes the n largest services, the bytes that belong to no single service, and the sum.
func services(w *textui.Printer, a *result.Audit, n, width int) {
	rows, all := [][]string{{"SERVICE", "ADDRESSES", "PROXIES", "BYTES/PROXY", "TOTAL", "TOTAL MEMORY"}}, a.Services
	shown := all[:min(len(all), n)]
	otherColumns := 58
	if costtext.HasUnused(a) {
		otherColumns += len("  100 of 100")
	}
	for _, s := range shown {
		name := s.Host
		if s.Headless {
			name += " (headless)"
		}
		if s.Istiod {
			name += " (istiod)"
		}
		if width > 0 {
			room := max(20, width-otherColumns)
			if textui.Width(name) > room {
				name = strings.Replace(name, ".svc.cluster.local", "", 1)
			}
			name = shorten(Clean(name), room)
		}
		rows = append(rows, []string{
			name, fmt.Sprint(s.Addresses), fmt.Sprint(s.Proxies), bytesText(s.Bytes), bytesText(s.Total), memoryCell(s.MemoryBytes),
		})
	}
	left := all[len(shown):]
	var leftBytes, leftMemory int64
	for _, s := range left {
		leftBytes += s.Total
		leftMemory += s.MemoryBytes
	}
	if len(left) > 0 {
		rows = append(rows, []string{"... " + withCommas(len(left)) + " more (--all)", "", "", "", bytesText(leftBytes), memoryCell(leftMemory)})
	}
	var optional []string
	if width > 0 {
		optional = []string{"ADDRESSES"}
	}
	rows = append(rows, remainderRows(a)...)
	if costtext.HasUnused(a) {
		addUnusedColumn(rows, shown, left)
	}
	w.Table(rows, optional...)
	printUnusedAdvice(w, a)
}

// addUnusedColumn extends a table that has a row for each shown service, and then one for those that are left, if any.
func addUnusedColumn(rows [][]string, shown, left []result.Service) {
	cells := []string{"UNUSED"}
	for i := range shown {
		cells = append(cells, costtext.UnusedService(shown[i].Unused))
	}
	merged := result.ResourceCost{Merged: len(left)}
	for i := range left {
		if left[i].Unused {
			merged.Unused++
		}
	}
	cells = append(cells, costtext.UnusedResources(&merged))
	for i := range rows {
		cell := "-"
		if i < len(cells) {
			cell = cells[i]
		}
		rows[i] = append(rows[i], cell)
	}
}

// remainderRows tell of what no single service accounts for, and the sum of all.
func remainderRows(a *result.Audit) [][]string {
	var rows [][]string
	for _, r := range a.Remainder {
		rows = append(rows, []string{"(" + r.Name + ")", "-", fmt.Sprint(r.Proxies), bytesText(r.Bytes), bytesText(r.Total), "-"})
	}
	t := a.Mesh.Totals
	return append(rows, []string{
		"(total)", "-", fmt.Sprint(t.Connections), bytesText(costtext.MeanBytes(t)), bytesText(t.Bytes), memoryCell(t.MemoryBytes),
	})
}

const hostAndResourceSizes = "A host's size is what its clients receive. A resource's size covers all its hosts and the inbound " +
	"configuration of its pods, and omits what is listed under a route, DestinationRule or EnvoyFilter."
