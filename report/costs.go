package report

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/report/costtext"
)

const (
	resourceRows    = 5  // in a summary
	listRows        = 15 // of a list
	narrowestColumn = 24 // in which text wraps
)

// printHeadline writes the totals and any warnings about them.
func printHeadline(w *textui.Printer, a *result.Audit, o ScopeOptions) {
	if result.LeftOut(a.Diagnostics) || len(unreadOf(nil, a.Gaps)) > 0 && !o.Announced {
		w.Headline(textui.Warning, textui.Incomplete, incompleteText+".")
	}
	if len(a.Proxies) > 0 {
		w.Paragraph(costtext.Headline(a))
		printFigures(w.Indent(), costtext.Figures(a))
	}
	printMemoryWarnings(w, a.Proxies...)
	if a.Mesh.Partial != "" && !o.Announced {
		w.Headline(textui.Warning, "PARTIAL:", "only namespace "+a.Mesh.Partial+" was read. Resources in other namespaces are missing.")
	}
	printUncounted(w, a.Uncounted, o.All)
	printLargeMessages(w, a.Costs)
}

// printFigures aligns the lines as kubectl describe does.
func printFigures(w *textui.Printer, lines []textui.Note) {
	width := 0
	for _, line := range lines {
		width = max(width, len(line.Label+": "))
	}
	for _, line := range lines {
		w.Item(textui.Plain, fmt.Sprintf("%-*s", width, line.Label+":"), line.Text)
	}
}

func printMemoryWarnings(w *textui.Printer, proxies ...result.Proxy) {
	for _, text := range costtext.MemoryWarnings(proxies) {
		w.Headline(textui.Warning, "WARNING:", text)
	}
}

func printLargeMessages(w *textui.Printer, c *result.Costs) {
	for i := 0; c != nil && i < len(c.LargeMessages); i++ {
		w.Headline(textui.Warning, "WARNING:", costtext.Warning(&c.LargeMessages[i]))
	}
}

// printWrapped writes a table whose last column wraps within its own width, or below the row if too little room is left.
func printWrapped(w *textui.Printer, rows [][]string, width int) {
	widths := make([]int, len(rows[0]))
	for column := range len(widths) - 1 {
		width -= columnWidth(rows, column) + 2
	}
	if widths[len(widths)-1] = width; width < narrowestColumn {
		w.AnnotatedTable(rows)
	} else {
		w.Table(wrapCells(rows, widths...))
	}
}

func printOutsideMesh(w *textui.Printer, a *result.Audit) {
	if text := costtext.OutsideMesh(a.Costs, a.Mesh.Totals.Bytes); text != "" && costtext.ScopingHelps(a.Proxies) {
		w.Paragraph(text)
	}
}

func printLargest(w *textui.Printer, c *result.Costs, total int64, width int) {
	table := resourceTable{title: "LARGEST RESOURCES", total: total, width: width}
	table.print(w, largest(c, resourceRows, total))
	printTotalsByKind(w, c)
}

func printTotalsByKind(w *textui.Printer, c *result.Costs) {
	text, subsets, bytes := costtext.ByKind(c), 0, int64(0)
	for _, unused := range c.UnusedSubsets {
		subsets, bytes = subsets+len(unused.Names), bytes+unused.Total
	}
	if subsets > 0 {
		text += " This includes " + bytesText(bytes) + " for " + count(subsets, "subset", "subsets") + " without a route."
	}
	w.Text(text)
}

func printOmitted(w *textui.Printer, n int) {
	if n > 0 {
		w.Text("... and " + withCommas(n) + " more (use --all to list)")
	}
}

// ScopeByResource ranks resources by the configuration that they cause. It requires an audit with costs.
func ScopeByResource(out io.Writer, a *result.Audit, o ScopeOptions) error {
	if hasOnlyAssumed(a) {
		return Scope(out, a, o)
	}
	a = unseen.WithoutSidecars(a)
	w, c := textui.New(out, o.Width, o.Color), cmp.Or(a.Costs, &result.Costs{})
	printHeadline(w, a, o)
	shown := min(len(c.Resources), limit(o.All, listRows))
	table := resourceTableOf("RESOURCE", a, o)
	table.width = o.tableWidth()
	table.hasSingleLines = true
	table.shortensWhy = table.width > 0 && !o.All
	table.print(w, c.Resources[:shown])
	printOmitted(w, len(c.Resources)-shown)
	printUnusedAdvice(w, a)
	if w.Text(costtext.ByKind(c)); len(c.UnusedSubsets) > 0 {
		section := w.Section("Subsets without a route")
		printFirst(section, c.UnusedSubsets, o.All, resourceRows, func(u result.UnusedSubsets) {
			section.Text(refText(u.Object) + ": " + bytesText(u.Total) + " for " + listText(u.Names, limit(o.All, resourceRows)))
		})
	}
	return finishScope(w, a, o)
}

// ScopeByNamespace writes the configuration that each namespace receives and causes. It requires an audit with costs.
func ScopeByNamespace(out io.Writer, a *result.Audit, o ScopeOptions) error {
	if hasOnlyAssumed(a) {
		return Scope(out, a, o)
	}
	a = unseen.WithoutSidecars(a)
	w, list, total := textui.New(out, o.Width, o.Color), cmp.Or(a.Costs, &result.Costs{}).Namespaces, a.Mesh.Totals.Bytes
	printHeadline(w, a, o)
	sized := func(bytes int64) string { return bytesText(bytes) + " (" + costtext.Share(bytes, total) + ")" }
	rows, shared := [][]string{{"NAMESPACE", "PROXIES", "NO SIDECAR", "MEMORY", "RECEIVES", "CAUSES"}}, total
	for i, n := range list {
		if shared -= n.Caused; i < limit(o.All, fanoutRows) {
			rows = append(rows, []string{
				n.Name, withCommas(n.Proxies), withCommas(n.Unscoped), memoryCell(n.MemoryBytes), sized(n.Received), sized(n.Caused),
			})
		}
	}
	w.Blank()
	w.Table(append(rows, []string{"(shared)", "-", "-", "-", "-", sized(shared)}), "NO SIDECAR")
	printOmitted(w, len(list)+1-len(rows))
	w.Text(costtext.Namespaces)
	return finishScope(w, a, o)
}

func finishScope(w *textui.Printer, a *result.Audit, o ScopeOptions) error {
	printIncomplete(w, a.Diagnostics, nil, o.All)
	printLimitations(w, a, o.All)
	return w.Err()
}

func printAdvice(w *textui.Printer, a *result.Audit, o ScopeOptions) {
	switch advice, subcommand := costtext.NextStep(a, o.UnfitTraffic); {
	case subcommand != "":
		printCommand(w, advice, subcommand, o)
	case advice != "":
		w.Paragraph(advice)
	}
}

// Command returns a command line that runs a subcommand on the input of the report.
func (o ScopeOptions) Command(subcommand string) string {
	return strings.TrimSpace("kubectl mesh-audit " + subcommand + " " + o.InputFlags)
}

// printCommand writes a command for the same input. It starts a new line if the command does not fit after the label.
func printCommand(w *textui.Printer, label, subcommand string, o ScopeOptions) {
	command := o.Command(subcommand)
	if o.Width > 0 && textui.Width(label+command) >= o.Width {
		label += "\n "
	}
	w.Code(label + " " + command)
	if o.InputStep != "" {
		w.Indent().Text(o.InputStep)
	}
}
