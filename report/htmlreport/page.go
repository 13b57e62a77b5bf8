// Package htmlreport writes a report as one self-contained HTML file. Go renders the text and
// tables, so the page works without JavaScript. The script in web/ adds charts, sorting and search.
package htmlreport

import (
	"bufio"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"html/template"
	"io"
	"slices"
	"strings"
	"unicode"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// Page is a report. All of its strings are treated as untrusted text.
type Page struct {
	Command     string // such as "diff"
	Subject     string // a summary of what was analyzed
	Input       string // its source and the filters that apply
	Title       string // replaces the verdict in the title of the browser's tab; may be empty
	Verdict     Message
	Summary     string // continues the verdict below the heading; may be empty
	Alerts      []Message
	Next        string    // the next step; may be empty
	NextCommand string    // follows Next; may be empty
	NextEdits   []Listing // follow Next, and are always open
	Patch       *Patch    // follows NextEdits; may be nil
	Notes       []Message // a list of one line each
	Digests     []Digest
	Stats       []Stat
	Sections    []Section
	// Others are further blocks of the header, such as other findings. Their verdicts can be empty, and their sections are ignored.
	Others []*Page
}

// Message is a sentence with an optional emphasized label, such as "BREAKING:".
type Message struct {
	Style       textui.Style
	Label, Text string
}

// String returns the label and the sentence as plain text.
func (m Message) String() string { return strings.TrimSpace(m.Label + " " + m.Text) }

// Digest is a short list in the header. The label of each line is a marker, such as "+".
type Digest struct {
	Title   string
	Lines   []Message
	Section string // the title of the section with the details; may be empty
}

// Stat is a headline figure.
type Stat struct {
	Value, Label string
	Detail       string // a line below the value; may be empty
	Style        textui.Style
	Section      string // the title of the section that the figure links to; may be empty
}

// Section is a part of the page. Its fields appear in this order.
type Section struct {
	Title    string
	Text     string
	Charts   []Chart
	Findings []textui.Finding
	Groups   []Group
	Tables   []*Table
	Listings []Listing
	// HasSeverities is true if the styles of the findings are severities, by which the reader can filter.
	HasSeverities bool
}

// Group has the changed requests with one cause.
type Group struct {
	Cause    string
	Possible bool // the cause is not confirmed
	Items    []Item
}

// Item is a changed request. It opens to show its paths and lists.
type Item struct {
	textui.Finding
	Rows          []AccessRow
	Request       string   // that takes the paths
	Before, After []string // the steps of each path
	Lists         []List
}

// AccessRow is the access of a group of clients after a change.
type AccessRow struct{ Change, Clients, Access string }

// List is a list of names under a title.
type List struct {
	Title string
	Lines []string
}

// Text returns the lines as one text, because an element for each would make a large page slow.
func (l List) Text() string {
	lines := make([]string, len(l.Lines))
	for i, line := range l.Lines {
		lines[i] = textui.Clean(line)
	}
	return strings.Join(lines, "\n")
}

// Listing is preformatted text that can be collapsed under its title.
type Listing struct {
	Title, Code string
	Open        bool
}

// Add appends the sections that have content.
func (p *Page) Add(sections ...Section) {
	for _, s := range sections {
		s.Tables = slices.DeleteFunc(slices.Clone(s.Tables), func(t *Table) bool { return len(t.rows) == 0 })
		if len(s.Tables)+len(s.Charts)+len(s.Findings)+len(s.Groups)+len(s.Listings) > 0 {
			p.Sections = append(p.Sections, s)
		}
	}
}

var (
	//go:embed assets/page.html
	pageTemplate string
	//go:embed assets/report.min.css
	stylesheet string
	//go:embed assets/report.min.js
	script string
)

var styleClasses = map[textui.Style]string{
	textui.Error: "error", textui.Warning: "warning", textui.Info: "info", textui.Success: "success",
}

// Write renders the page.
func (p *Page) Write(w io.Writer) error {
	t, err := template.New("page").Funcs(template.FuncMap{
		"class": func(s textui.Style) string { return styleClasses[s] }, "anchor": anchor, "text": textui.Clean,
		"number": textui.Number, "hasSection": p.hasSection,
	}).Parse(pageTemplate)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriter(w)
	err = t.Execute(buffered, map[string]any{
		"Page": p, "Style": template.CSS(stylesheet), "Script": template.JS(script),
		"StyleHash": sourceHash(stylesheet), "ScriptHash": sourceHash(script),
	})
	if err != nil {
		return err
	}
	return buffered.Flush()
}

func (p *Page) hasSection(title string) bool {
	return slices.ContainsFunc(p.Sections, func(s Section) bool { return s.Title == title })
}

// sourceHash identifies an inline element in a Content Security Policy. Browsers hash it with LF line endings.
func sourceHash(source string) string {
	sum := sha256.Sum256([]byte(strings.ReplaceAll(source, "\r\n", "\n")))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}

func anchor(title string) string {
	words := strings.FieldsFunc(strings.ToLower(title), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return strings.Join(words, "-")
}
