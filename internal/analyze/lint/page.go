package lint

import (
	"embed"
	"strings"

	"github.com/rogpeppe/go-internal/txtar"
)

//go:embed doc
var pages embed.FS

// Page says what a rule is about, for people.
type Page struct {
	Title string // one line
	About string // why it matters, and what to do: paragraphs of Markdown
	// Bad is an example on top of Mesh, Finding what the command prints of it, and Good
	// is the same as it should be, of which nothing is to be found.
	Bad, Finding, Good string
	Flags              []string // that the examples need beside; nil: none
	Seen               string   // the calls that happen, of seen.csv; empty: nothing is known
	Remote             string   // the manifests of the remote cluster west, if the examples need one
}

// Mesh is the mesh that the examples of all pages stand on.
func Mesh() string {
	text, _ := pages.ReadFile("doc/mesh.yaml") // embedded
	return string(text)
}

// Page reads the rule's page; a test keeps that each has one.
func (r *Rule) Page() Page {
	text, _ := pages.ReadFile("doc/" + r.ID + ".txtar") // embedded
	archive := txtar.Parse(text)
	title, about, _ := strings.Cut(string(archive.Comment), "\n")
	page := Page{Title: title, About: strings.TrimSpace(about) + "\n"}
	for _, f := range archive.Files {
		switch f.Name {
		case "flags.txt":
			page.Flags = strings.Fields(string(f.Data))
		case "seen.csv":
			page.Seen = string(f.Data)
		case "west.yaml":
			page.Remote = string(f.Data)
		case "bad.yaml":
			page.Bad = string(f.Data)
		case "finding.txt":
			page.Finding = string(f.Data)
		case "good.yaml":
			page.Good = string(f.Data)
		}
	}
	return page
}

// PageText returns the rule's page for a terminal, with the rule's ID and default severity.
func (r *Rule) PageText() string {
	page := r.Page()
	page.Title = r.ID + " (" + string(r.Severity) + "): " + page.Title
	if findings, _, ok := strings.Cut(page.Finding, "\n\nFound "); ok { // the summary refers to this page
		page.Finding = findings + "\n"
	}
	return page.Text()
}

// Text is the page for a terminal.
func (p Page) Text() string {
	text := p.Title + "\n\n" + p.About
	if p.Bad == "" {
		return text + "\nThe capacity command reports this rule.\n"
	}
	if p.Remote != "" {
		text += "\nRemote cluster west\n" + indented(p.Remote)
	}
	return text + "\nExample\n" + indented(p.Bad) + "\nFinding\n" + indented(p.Finding) + "\nCorrected example\n" + indented(p.Good)
}

func indented(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if line != "\n" {
			out.WriteString("  ")
		}
		out.WriteString(line)
	}
	return out.String()
}
