package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// part is one section of a capacity report, independent of the output format. Every field is optional.
type part struct {
	title    string
	label    string // verdict that precedes the first text, such as "OK:"
	style    textui.Style
	texts    []string
	rows     [][]string // the first row is the header
	notes    []string   // below the table
	steps    [][]string // numbered items, each with one or more lines
	findings []textui.Finding
}

func (p *part) assume(assumptions []string) {
	for _, text := range assumptions {
		p.texts = append(p.texts, "Assumes "+text+".")
	}
}

func printParts(out io.Writer, parts []part, limitations []result.Gap, o ScopeOptions) error {
	w := textui.New(out, o.Width, o.Color).After(o.Announced)
	for i := range parts {
		parts[i].print(w, o.Width)
	}
	printGaps(w, limitations, o.All)
	return w.Err()
}

func (p *part) print(w *textui.Printer, width int) {
	w.Blank()
	if p.title != "" {
		w = w.Section(p.title)
	}
	for i, text := range p.texts {
		if i == 0 && p.label != "" {
			w.Headline(p.style, p.label, text)
		} else {
			w.Text(text)
		}
	}
	if len(p.rows) > 0 {
		if len(p.texts) > 0 {
			w.Blank()
		}
		w.Table(wrapLastColumn(p.rows, width))
	}
	for _, note := range p.notes {
		w.Text(note)
	}
	for i, lines := range p.steps {
		marker := fmt.Sprintf("%d.", i+1)
		for _, line := range lines {
			w.Item(textui.Plain, marker, line)
			marker = strings.Repeat(" ", len(marker))
		}
	}
	for _, f := range p.findings {
		w.Finding(f)
	}
}

// markdown writes parts, using the first text as the heading.
func (e *errWriter) markdown(parts []part) {
	for i, p := range parts {
		if i == 0 {
			e.linef("### %s\n", plain(strings.TrimSpace(p.label+" "+p.texts[0])))
			p.texts = p.texts[1:]
		}
		if p.title != "" {
			e.linef("#### %s\n", plain(p.title))
		}
		for _, text := range p.texts {
			e.linef("%s\n", plain(text))
		}
		e.markdownTable(p.rows)
		for _, note := range p.notes {
			e.linef("- %s\n", plain(note))
		}
		for n, lines := range p.steps {
			e.linef("%d. %s\n", n+1, plain(strings.Join(lines, " ")))
		}
		for _, f := range p.findings {
			e.linef("- %s\n%s", plain(f.Label+": "+f.Headline+" ("+f.Location+")"), noteList(f.Notes))
		}
	}
}

func (e *errWriter) markdownTable(rows [][]string) {
	for n, row := range rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = plain(cell)
		}
		e.linef("| %s |", strings.Join(cells, " | "))
		if n == 0 {
			e.linef("|%s", strings.Repeat(" --- |", len(row)))
		}
	}
	if len(rows) > 0 {
		e.linef("")
	}
}

// markdownGaps lists limitations, omitting routine assumptions.
func (e *errWriter) markdownGaps(list []result.Gap) {
	for _, g := range list {
		if g.Kind != result.Assumed || g.Counted {
			e.linef("- %s", plain(GapText(g)))
		}
	}
}

// wrapLastColumn fits an indented table to a width, unless that is 0 or leaves too little room.
func wrapLastColumn(rows [][]string, width int) [][]string {
	const margin, gap, narrowest = 2, 2, 15
	widths, free := make([]int, len(rows[0])), width-margin
	for i := range len(widths) - 1 {
		free -= columnWidth(rows, i) + gap
	}
	if free < narrowest {
		return rows
	}
	widths[len(widths)-1] = free
	return wrapCells(rows, widths...)
}
