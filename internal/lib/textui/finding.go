package textui

import "strings"

// Note is a labeled detail, such as the cause of a finding.
type Note struct {
	Label string // without the colon; empty continues the previous note
	Text  string
	Code  string // printed below Text, never wrapped
}

// Finding is a problem in the layout that all commands share:
//
//	error[MA1003]: headline
//	  --> shop.yaml:214  VirtualService shop/storefront
//	  field:  spec.http[0].route[0].destination
type Finding struct {
	Style    Style
	Label    string // "error[MA1003]"
	Headline string
	Location string // may be empty
	Notes    []Note
}

// Finding writes a finding, followed by a blank line.
func (p *Printer) Finding(f Finding) {
	p.Headline(f.Style, f.Label+":", f.Headline)
	if f.Location != "" {
		p.Indent().Item(Plain, "-->", f.Location)
	}
	p.Indent().Notes(f.Notes...)
	p.Blank()
}

// minLabelWidth aligns the notes of consecutive findings, whichever labels each has.
const minLabelWidth = len("impact:")

// Notes writes notes with their texts aligned. It skips notes without content.
func (p *Printer) Notes(notes ...Note) {
	width := minLabelWidth
	for _, n := range notes {
		width = max(width, Width(n.Label)+1)
	}
	for _, n := range notes {
		if n.Text == "" && n.Code == "" {
			continue
		}
		if n.Label != "" {
			n.Label += ":"
		}
		p.Item(Plain, pad(n.Label, width), n.Text)
		p.indentBy(width + 1).Indent().Code(n.Code)
	}
}

// Sentence capitalizes a clause, unless it starts with a name, and ends it with a period.
func Sentence(clause string) string {
	if clause == "" {
		return ""
	}
	first, _, _ := strings.Cut(clause, " ")
	if first != "istiod" && first != "ztunnel" && !strings.ContainsFunc(first, func(r rune) bool { return r < 'a' || r > 'z' }) {
		clause = strings.ToUpper(clause[:1]) + clause[1:]
	}
	if strings.HasSuffix(clause, ".") || strings.HasSuffix(clause, "?") {
		return clause
	}
	return clause + "."
}

// FindingsPerRule is how many findings of one lint rule a text report shows in full.
const FindingsPerRule = 3
