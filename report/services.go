package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

// Fanout writes the table of services: who receives each and what it weighs.
func Fanout(out io.Writer, a *result.Audit, o ScopeOptions) error {
	w := textui.New(out, o.Width, o.Color)
	header(w, a)
	w.Blank()
	services(w, a, limit(o.All, fanoutRows), o.tableWidth(), "SERVICE", true)
	printGaps(w, a.Gaps, o.All)
	return w.Err()
}

// services writes the n heaviest services; rest asks for what no single service
// accounts for, and the sum.
func services(w *textui.Printer, a *result.Audit, n, width int, title string, rest bool) {
	rows := [][]string{{title, "ADDRESSES", "PROXIES", "BYTES/PROXY", "TOTAL", "TOTAL MEMORY"}}
	all := a.Services
	if !rest { // istiod's own is nothing that one could trim
		all = slices.DeleteFunc(slices.Clone(all), func(s result.Service) bool { return s.Istiod })
	}
	shown := all[:min(len(all), n)]
	for _, s := range shown {
		name := s.Host
		if s.Headless {
			name += " (headless)"
		}
		if s.Istiod {
			name += " (istiod)"
		}
		if width > 0 {
			room := max(20, width-58)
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
	more := "... and " + count(len(left), "more service", "more services")
	if rest {
		if len(left) > 0 {
			rows = append(rows, []string{more + " (--all)", "", "", "", bytesText(leftBytes), memoryCell(leftMemory)})
		}
		rows = append(rows, remainderRows(a)...)
	}
	w.Table(rows)
	if len(left) > 0 && !rest {
		w.Text(fmt.Sprintf("%s with %s of configuration (use --by service --all to list)", more, bytesText(leftBytes)))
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
		"(total)", "-", fmt.Sprint(t.Connections), bytesText(meanOf(t)), bytesText(t.Bytes), memoryCell(t.MemoryBytes),
	})
}

// remainderLine tells in one line what is left beside the services that one could
// trim, so that it and they add up to the sum.
func remainderLine(w *textui.Printer, a *result.Audit) {
	var parts []string
	istiod := int64(0)
	for i := range a.Services {
		if a.Services[i].Istiod {
			istiod += a.Services[i].Total
		}
	}
	if istiod > 0 {
		parts = append(parts, "istiod's own service "+bytesText(istiod))
	}
	for _, r := range a.Remainder {
		parts = append(parts, cmp.Or(remainderLabels[r.Name], r.Name)+" "+bytesText(r.Total))
	}
	if len(parts) > 0 {
		w.Text("Other configuration: " + strings.Join(parts, ", ") + ". Total including all services: " + bytesText(a.Mesh.Totals.Bytes) + ".")
	}
}

// remainderLabels translates names of the JSON report for display.
var remainderLabels = map[string]string{result.RestClusters: "built-in clusters"}

func meanOf(t result.Totals) int64 {
	if t.Connections == 0 {
		return 0
	}
	return t.Bytes / int64(t.Connections)
}
