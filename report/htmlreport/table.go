package htmlreport

import (
	"html"
	"html/template"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// maxRows keeps the page of a very large mesh responsive. The page states how many rows it omits.
const maxRows = 5000

// Table is a sortable, searchable table.
type Table struct {
	Title     string
	Collapsed bool
	Omitted   int // rows beyond maxRows
	columns   []string
	rows      [][]Cell
	lists     lists
}

// Cell is text, or a formatted number that sorts by its value.
type Cell struct {
	text, value string
	total       int64    // if set, a bar shows the value as a share of it
	names       []string // the complete list that the text abbreviates
	list        int      // the position of that list in the table, counted from 1
}

// Text returns a cell that sorts alphabetically.
func Text(text string) Cell { return Cell{text: text} }

// Abbreviated returns a cell whose text names at most some of the names. The reader can expand and search the complete list.
// Cells with the same names should share one slice.
func Abbreviated(text string, names []string) Cell { return Cell{text: text, names: names} }

// Number returns a cell that shows text and sorts by value.
func Number(value int64, text string) Cell {
	return Cell{text: text, value: strconv.FormatInt(value, 10)}
}

// Int returns a cell with a count.
func Int(n int) Cell { return Number(int64(n), textui.Number(n)) }

// Bytes returns a cell with a configuration size.
func Bytes(n int64) Cell { return Number(n, textui.Bytes(n)) }

// Share returns a cell with a bar that shows a part of a total.
func Share(part, total int64, text string) Cell {
	cell := Number(part, text)
	cell.total = total
	return cell
}

// NewTable returns an empty table.
func NewTable(title string, columns ...string) *Table { return &Table{Title: title, columns: columns} }

// Add appends a row with one cell for each column.
func (t *Table) Add(cells ...Cell) {
	if len(t.rows) == maxRows {
		t.Omitted++
		return
	}
	for i := range cells {
		cells[i].list = t.lists.add(cells[i])
	}
	t.rows = append(t.rows, cells)
}

// Section returns a section that contains only the table.
func (t *Table) Section(text string) Section {
	return Section{Title: t.Title, Text: text, Tables: []*Table{t}}
}

// OmitEmptyColumns removes the columns without any value from the tables that have been added.
func (p *Page) OmitEmptyColumns() {
	for i := range p.Sections {
		for _, t := range p.Sections[i].Tables {
			t.omitEmptyColumns()
		}
	}
}

func (t *Table) omitEmptyColumns() {
	for column := range slices.Backward(t.columns) {
		hasValue := func(row []Cell) bool { return row[column].text != "" && row[column].text != "-" }
		if slices.ContainsFunc(t.rows, hasValue) {
			continue
		}
		t.columns = slices.Delete(t.columns, column, column+1)
		for i := range t.rows {
			t.rows[i] = slices.Delete(t.rows[i], column, column+1)
		}
	}
}

// HTML renders the head and body. A template action for each cell would take longer than the audit itself.
func (t *Table) HTML() template.HTML {
	var b strings.Builder
	write := func(tag, text string) {
		b.WriteString(tag)
		b.WriteString(html.EscapeString(textui.Clean(text)))
	}
	b.WriteString("<thead><tr>")
	for i, name := range t.columns {
		if len(t.rows) > 0 && t.rows[0][i].value != "" {
			write(`<th scope="col" class="number">`, name)
		} else {
			write(`<th scope="col">`, name)
		}
	}
	b.WriteString("<tbody>")
	for _, row := range t.rows {
		b.WriteString("\n<tr>")
		for _, cell := range row {
			switch cell.value {
			case "":
				write(textTag(cell), cell.text)
			case strings.ReplaceAll(cell.text, ",", ""): // the script reads the value from the text, which keeps a large page small
				write("<td data-n>", cell.text)
			default:
				write("<td data-n="+cell.value+">", cell.text)
			}
			if cell.total > 0 {
				b.WriteString(`<meter aria-hidden="true" value=` + cell.value + " max=" + strconv.FormatInt(cell.total, 10) + "></meter>")
			}
		}
	}
	return template.HTML(b.String())
}

func textTag(cell Cell) string {
	if cell.list == 0 {
		return "<td>"
	}
	return "<td data-list=" + strconv.Itoa(cell.list-1) + ">"
}

var gapKinds = map[result.GapKind]string{result.Unread: "not read", result.Unmodelled: "not modeled", result.Assumed: "assumed"}

// Limitations returns a section for what makes the analysis incomplete, and one for all other limitations.
func Limitations(diagnostics []result.Diagnostic, gaps []result.Gap) (blocking, other Section) {
	return TitledLimitations("Why the analysis is incomplete", diagnostics, gaps)
}

// TitledLimitations is like Limitations, with another title for the blocking section.
func TitledLimitations(title string, diagnostics []result.Diagnostic, gaps []result.Gap) (blocking, other Section) {
	tables := map[bool]*Table{
		true:  NewTable(title, "Kind", "Resource", "Details"),
		false: NewTable("Limitations and assumptions", "Kind", "Resource", "Details"),
	}
	add := func(blocks bool, kind, side string, r result.Ref, source result.Source, text string) {
		if side != "" {
			kind += " in " + side
		}
		resource := r.Kind + " " + result.InCluster(strings.Trim(r.Namespace+"/"+r.Name, "/"), r.Cluster) + " " + source.String()
		tables[blocks].Add(Text(kind), Text(strings.TrimSpace(resource)), Text(text))
	}
	for _, d := range diagnostics {
		add(d.Blocking(), "invalid", d.Side, d.Object, d.Source, d.Text)
	}
	for _, g := range gaps {
		add(g.Blocking(), gapKinds[g.Kind], g.Side, g.Object, g.Object.Source, g.Text)
	}
	return tables[true].Section(""), tables[false].Section("")
}

// Len returns the number of rows that the table shows.
func (t *Table) Len() int { return len(t.rows) }
