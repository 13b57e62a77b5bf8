package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// unreadInput is the section of what could not be read.
const unreadInput result.ChangeKind = "unread"

// unreadThing is a document, a file or a setting of either side that the answer
// needed and that could not be used.
type unreadThing struct {
	source   result.Source // zero: none known
	text     string        // with the side, without the place
	accepted *result.Acceptance
	problem  string // the end of text, which several inputs can share
}

// unreadOf lists what an answer is incomplete for, documents first.
func unreadOf(diagnostics []result.Diagnostic, gaps []result.Gap) []unreadThing {
	return slices.DeleteFunc(allUnread(diagnostics, gaps), func(u unreadThing) bool { return u.accepted != nil })
}

// allUnread is like unreadOf, but includes what is accepted.
func allUnread(diagnostics []result.Diagnostic, gaps []result.Gap) []unreadThing {
	var out []unreadThing
	for i := range diagnostics {
		if x := &diagnostics[i]; x.Blocking() {
			object := x.Object
			object.Source = result.Source{}
			text := x.Text
			if !object.IsZero() {
				text = refText(object) + ": " + text
			}
			out = append(out, unreadThing{x.Source, onSide(x.Side) + text, x.Accepted, x.Text})
		}
	}
	for _, g := range gaps {
		if !g.Blocking() {
			continue
		}
		g = withoutUneditedService(g)
		source := g.Object.Source
		text := g.Text
		if g.Object.Kind != "File" && !g.Object.IsZero() {
			g.Object.Source = result.Source{}
			text = refText(g.Object) + ": " + text
		}
		out = append(out, unreadThing{source, onSide(g.Side) + text, g.Accepted, g.Text})
	}
	return out
}

// withoutUneditedService removes the Service from a gap about a removed route. Only acceptance files need it.
func withoutUneditedService(g result.Gap) result.Gap {
	if g.Code == effect.DroppedPathsCode {
		g.Object = result.Ref{}
	}
	return g
}

// unreadName is the title of such a thing.
const unreadName = "mesh-audit: the analysis is incomplete"

func onSide(side string) string {
	switch side {
	case "base":
		return "(before the change) "
	case "head":
		return "(after the change) "
	}
	return ""
}

// line is the text with its place.
func (u *unreadThing) line() string {
	if u.source.File == "" {
		return u.text
	}
	return u.source.String() + ": " + u.text
}

const unreadHeading = "Why the analysis is incomplete"

// printIncomplete lists the diagnostics and gaps that keep a check from passing.
func printIncomplete(p *textui.Printer, diagnostics []result.Diagnostic, gaps []result.Gap, all bool) {
	printUnread(p, unreadHeading, diagnostics, gaps, all)
}

func printUnread(p *textui.Printer, heading string, diagnostics []result.Diagnostic, gaps []result.Gap, all bool) {
	if !all {
		gaps = livecluster.MergeForbidden(gaps)
	}
	if list := unreadOf(diagnostics, gaps); len(list) > 0 {
		p = p.Section(heading)
		printFirst(p, list, all, diffLines, func(u unreadThing) { p.Text(u.line()) })
	}
}

// nonBlocking returns the gaps that printIncomplete omits.
func nonBlocking(gaps []result.Gap) []result.Gap {
	return slices.DeleteFunc(slices.Clone(gaps), func(g result.Gap) bool { return g.Blocking() })
}

const incompleteText = "part of the input could not be read or analyzed"

func (m *markdown) unread(heading string, diagnostics []result.Diagnostic, gaps []result.Gap) {
	list := unreadOf(diagnostics, gaps)
	if len(list) == 0 {
		return
	}
	var entries []string
	for _, alike := range groupBy(list, func(u unreadThing) string { return u.problem }) {
		entry := "- " + m.message(alike[0].line()) + "\n"
		subjects := mapped(alike[1:], func(u unreadThing) string { return strings.TrimRight(strings.TrimSuffix(u.line(), u.problem), ": ") })
		if others := listText(subjects, namedClients); others != "" {
			entry += "  - also: " + plain(others) + "\n"
		}
		entries = append(entries, entry)
	}
	m.show(heading, entries)
}

// changeText is what became of an object.
func changeText(in *result.Input) string {
	switch {
	case in.Change != result.InputUnread:
		return in.Change
	case in.Head.IsZero():
		return "could not be read after the change"
	default:
		return "could not be read before the change"
	}
}
