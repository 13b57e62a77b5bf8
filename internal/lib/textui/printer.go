// Package textui lays out the text output of every command: wrapped paragraphs, findings with
// labeled notes, tables and code blocks. It escapes control characters in everything it prints,
// so callers can pass names from manifests as they are.
package textui

import (
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/fatih/color"
)

// Style is the emphasis of a heading, severity or verdict.
type Style int

// The styles. Without color, they all print as Plain.
const (
	Plain Style = iota
	Bold
	Error
	Warning
	Info
	Success
)

var attributes = map[Style][]color.Attribute{
	Bold:    {color.Bold},
	Error:   {color.Bold, color.FgRed},
	Warning: {color.Bold, color.FgYellow},
	Info:    {color.Bold, color.FgCyan},
	Success: {color.Bold, color.FgGreen},
}

// Printer writes text at one indentation. It stops at the first write error, which Err returns.
type Printer struct {
	*output
	margin string
}

// output is the state that a Printer shares with its indented copies.
type output struct {
	w          io.Writer
	width      int
	color      bool
	err        error
	started    bool
	wantBlank  bool
	incomplete bool
}

// New returns a Printer that wraps text at width columns, or not at all if width is 0.
func New(w io.Writer, width int, colored bool) *Printer {
	return &Printer{output: &output{w: w, width: width, color: colored}}
}

// Err returns the first write error.
func (p *Printer) Err() error { return p.err }

// Indent returns a Printer for the same output that is indented by two more columns.
func (p *Printer) Indent() *Printer { return p.indentBy(2) }

func (p *Printer) indentBy(columns int) *Printer {
	return &Printer{output: p.output, margin: p.margin + spaces(columns)}
}

// Blank separates two blocks. Blank lines are never doubled, and never start or end the output.
func (p *Printer) Blank() { p.wantBlank = p.started }

// Paragraph writes wrapped text with all lines at the margin.
func (p *Printer) Paragraph(text string) { p.wrap(Plain, "", text, 0) }

// Text writes wrapped text with a hanging indent of two columns.
func (p *Printer) Text(text string) { p.wrap(Plain, "", text, 2) }

// Item writes a list item. Continuation lines align with the text after the marker, such as "-" or "1.".
func (p *Printer) Item(style Style, marker, text string) {
	p.wrap(style, marker, text, Width(Clean(marker))+1)
}

// Phrases writes a list item that wraps between its phrases, and within a phrase only if that exceeds a line.
// The last phrase qualifies all others, so it shares a line with all of them or with none.
func (p *Printer) Phrases(style Style, marker string, phrases ...string) {
	const hang = 4
	prefix := p.margin + marker + " "
	lines := []string{phrases[0]}
	for i, phrase := range phrases[1:] {
		joined := lines[len(lines)-1] + " " + phrase
		needsOwnLine := i == len(phrases)-2 && len(lines) > 1
		if p.width == 0 || !needsOwnLine && Width(prefix+prose(joined)) <= p.width {
			lines[len(lines)-1] = joined
			continue
		}
		lines = append(lines, phrase)
		prefix = p.margin + spaces(hang)
	}
	p.wrap(style, marker, lines[0], hang)
	for _, line := range lines[1:] {
		p.indentBy(hang).Paragraph(line)
	}
}

// Headline writes a styled label, such as "BREAKING:", followed by text.
func (p *Printer) Headline(style Style, label, text string) {
	if label == Incomplete && p.incomplete && text != "" {
		p.wrap(style, "", strings.ToUpper(text[:1])+text[1:], 4)
		return
	}
	p.incomplete = p.incomplete || label == Incomplete
	p.wrap(style, label, text, 4)
}

// Incomplete is the label for an incomplete analysis. Headline prints it only once.
const Incomplete = "INCOMPLETE:"

// IsIncomplete reports whether the output has the label Incomplete.
func (p *Printer) IsIncomplete() bool { return p.incomplete }

// After returns p, for output that follows the label Incomplete if incomplete is true.
func (p *Printer) After(incomplete bool) *Printer {
	p.incomplete = incomplete
	return p
}

// Section writes a blank line and a heading, and returns the Printer for the section's content.
func (p *Printer) Section(heading string) *Printer {
	p.Blank()
	for _, line := range Wrap(p.margin, p.margin, prose(heading), p.width) {
		p.line(Bold, line, "")
	}
	return p.Indent()
}

// Code writes YAML or a command line by line, without wrapping, so that it can be pasted.
func (p *Printer) Code(code string) {
	for line := range strings.Lines(code) {
		p.line(Plain, "", p.margin+Clean(strings.TrimSuffix(line, "\n")))
	}
}

// Patch writes a unified diff without a margin. It keeps tabs, carriage returns and byte order marks, so that git apply accepts a copy.
func (p *Printer) Patch(patch string) {
	for line := range strings.Lines(patch) {
		line = escapedInPatch.ReplaceAllStringFunc(strings.TrimSuffix(line, "\n"), escapeUnprintable)
		p.line(map[string]Style{"+": Success, "-": Error}[line[:min(1, len(line))]], line, "")
	}
}

var escapedInPatch = regexp.MustCompile(`\r.|[^\t\r\x{FEFF}]+`)

// Table writes aligned columns, as kubectl does. The first row is the header. Cells are not wrapped.
// While the table is too wide, the columns with the optional headers are omitted, in that order.
func (p *Printer) Table(rows [][]string, optional ...string) {
	for _, header := range optional {
		if p.width > 0 && slices.ContainsFunc(align(rows), func(line string) bool { return Width(p.margin+line) > p.width }) {
			rows = WithoutColumn(rows, header)
		}
	}
	for i, line := range align(rows) {
		if i == 0 {
			p.line(Bold, p.margin+line, "")
		} else {
			p.line(Plain, "", p.margin+line)
		}
	}
}

// WithoutEmptyColumns omits the columns that have only dashes below their header.
func WithoutEmptyColumns(rows [][]string) [][]string {
	for column := range slices.Backward(rows[0]) {
		if !slices.ContainsFunc(rows[1:], func(row []string) bool { return row[column] != "-" }) {
			rows = withoutColumn(rows, column)
		}
	}
	return rows
}

// WithoutColumn omits the column with a header, if there is one.
func WithoutColumn(rows [][]string, header string) [][]string {
	return withoutColumn(rows, slices.Index(rows[0], header))
}

func withoutColumn(rows [][]string, column int) (out [][]string) {
	if column < 0 {
		return rows
	}
	for _, row := range rows {
		out = append(out, slices.Delete(slices.Clone(row), column, column+1))
	}
	return out
}

// Columns writes a table without a header, whose last column is a note. A note that does not fit wraps below its row.
func (p *Printer) Columns(rows [][]string) { p.annotated(rows, Plain) }

// AnnotatedTable is like Columns, but the first row is the header.
func (p *Printer) AnnotatedTable(rows [][]string) { p.annotated(rows, Bold) }

func (p *Printer) annotated(rows [][]string, style Style) {
	const noteIndent = 4
	for i, line := range align(rows) {
		row := rows[i]
		if note := prose(row[len(row)-1]); p.width == 0 || Width(p.margin+line) <= p.width || len(row) == 1 {
			p.line(style, p.margin+line, "")
		} else {
			if cells := strings.TrimRight(strings.TrimSuffix(line, note), " "); cells != "" {
				p.line(style, p.margin+cells, "")
			}
			if note != "" {
				p.indentBy(noteIndent).Text(note)
			}
		}
		style = Plain
	}
}

// prose prepares a sentence or table cell. It omits the API groups that distinguish kinds of the same name in JSON and in commands.
func prose(text string) string {
	return Clean(shortKinds.Replace(text))
}

var shortKinds = strings.NewReplacer(
	"Gateway.gateway.networking.k8s.io ", "Gateway ",
	"InferencePool.inference.networking.k8s.io ", "InferencePool ",
	"InferencePool.inference.networking.x-k8s.io ", "InferencePool ",
)

func align(rows [][]string) []string {
	widths := map[int]int{}
	for _, row := range rows {
		for i := range len(row) - 1 {
			widths[i] = max(widths[i], Width(prose(row[i])))
		}
	}
	lines := make([]string, len(rows))
	for n, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			line.WriteString(pad(prose(cell), widths[i]+2))
		}
		lines[n] = strings.TrimRight(line.String(), " ")
	}
	return lines
}

func (p *Printer) wrap(style Style, label, text string, hang int) {
	first := p.margin
	if label != "" {
		first += Clean(label) + " "
	}
	lines := Wrap(first, p.margin+spaces(hang), prose(text), p.width)
	end := len(strings.TrimRight(first, " "))
	p.line(style, lines[0][:end], lines[0][end:])
	for _, line := range lines[1:] {
		p.line(Plain, "", line)
	}
}

// line writes one line that starts with styled text.
func (p *Printer) line(style Style, styled, rest string) {
	if p.err != nil {
		return
	}
	if p.color && style != Plain && styled != "" {
		c := color.New(attributes[style]...)
		c.EnableColor()
		styled = c.Sprint(styled)
	}
	line := escapeWorkflowCommand(styled+rest) + "\n"
	if p.wantBlank {
		line = "\n" + line
	}
	p.started, p.wantBlank = true, false
	_, p.err = io.WriteString(p.w, line)
}
