package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// markdownLimit is how long a comment may become: GitHub refuses one of more
// than 65,536 characters. Bytes are counted, of which there are never fewer;
// some are left for a marker that the poster puts in front.
const markdownLimit = 65536 - 64

// Room that is kept for what closes the comment, and what one name may take.
const (
	markdownTail = 512
	markdownName = 120
)

// write ends the comment of a command.
func (m *markdown) write(out io.Writer, command string) error {
	if m.dropped > 0 {
		fmt.Fprintf(&m.text, "\n%d more entries did not fit here. Run `kubectl mesh-audit %s --all` to see them.\n", m.dropped, command)
	}
	_, err := io.WriteString(out, m.text.String())
	return err
}

type markdown struct {
	text    strings.Builder
	left    int
	dropped int             // entries
	written map[string]bool // advice and commands, which appear once for all environments
}

// add appends a piece if it fits.
func (m *markdown) add(piece string) {
	if piece == "" {
		return
	}
	if len(piece) > m.left {
		m.dropped++
		return
	}
	m.left -= len(piece)
	m.text.WriteString(piece)
}

const detailsEnd = "\n</details>\n"

// unfold adds a collapsed section of entries; none if there are no entries.
func (m *markdown) unfold(summary string, entries []string) { m.details("<details>", summary, entries) }

func (m *markdown) details(tag, summary string, entries []string) {
	if len(entries) == 0 {
		return
	}
	head := "\n" + tag + "<summary>" + plain(summary) + "</summary>\n\n"
	if len(head)+len(detailsEnd) > m.left {
		m.dropped += len(entries)
		return
	}
	m.left -= len(detailsEnd)
	m.add(head)
	for _, e := range entries {
		m.add(e)
	}
	m.text.WriteString(detailsEnd)
}

// show adds a section of which the first entries are not folded.
func (m *markdown) show(summary string, entries []string) {
	m.add("\n#### " + plain(summary) + "\n\n")
	m.list(entries)
}

// list adds the first entries, and folds the rest.
func (m *markdown) list(entries []string) {
	const open = 5
	for _, e := range entries[:min(open, len(entries))] {
		m.add(e)
	}
	if rest := entries[min(open, len(entries)):]; len(rest) > 0 {
		m.unfold(fmt.Sprintf("%d more", len(rest)), rest)
	}
}

// gaps lists limitations.
func (m *markdown) gaps(gaps []result.Gap) {
	var entries []string
	listed := slices.DeleteFunc(nonBlocking(gaps), func(g result.Gap) bool { return g.Kind != result.Unmodelled })
	for _, alike := range groupBy(listed, func(g result.Gap) string { return g.Text }) {
		entry := "- " + m.message(GapText(alike[0])) + "\n"
		objects := distinct(mapped(alike, func(g result.Gap) string { return refName(g.Object) }))
		if len(objects) > 1 {
			entry += "  - also: " + plain(listText(objects[1:], namedClients)) + "\n"
		}
		entries = append(entries, entry)
	}
	m.unfold(gapsHeading, entries)
}

// plain makes text safe in Markdown that GitHub renders: nothing in it is
// markup, a mention or a link.
func plain(s string) string {
	return markup.Replace(Clean(ends(s)))
}

var markup = strings.NewReplacer(
	"&", "&amp;", "<", "&lt;", ">", "&gt;", "\\", "\\\\", "`", "\\`", "*", "\\*", "_", "\\_", "[", "\\[", "]", "\\]",
	"|", "\\|", "#", "\\#", "~", "\\~", "@", "@\u200b", "://", ":\u200b//", "www.", "www\u200b.", "!", "\\!",
)

// code makes a code span, which a backtick of the text cannot end.
func code(s string) string {
	s = Clean(ends(s))
	fence := "`"
	for strings.Contains(s, fence) {
		fence += "`"
	}
	if strings.HasPrefix(s, "`") || strings.HasSuffix(s, "`") {
		s = " " + s + " "
	}
	return fence + s + fence
}

// ends keeps the start and the end of a text that is too long for a line.
func ends(s string) string {
	r := []rune(s)
	if len(r) <= 3*markdownName {
		return s
	}
	return string(r[:2*markdownName]) + "…" + string(r[len(r)-markdownName:])
}

func commandBlock(command string) string {
	var block strings.Builder
	textui.New(&block, commandWidth, false).Shell(command)
	return fenced("sh", block.String())
}

// fenced returns a code block for complete lines.
func fenced(language, lines string) string {
	fence := "```"
	for strings.Contains(lines, fence) {
		fence += "`"
	}
	return fence + language + "\n" + lines + fence + "\n"
}

// commandWidth is the number of columns that a code block in a GitHub comment shows without scrolling.
const commandWidth = 100

// once omits the advice that the comment already contains. A message states its problem in the first sentence, and advice follows.
func (m *markdown) once(message string) string {
	sentences := strings.SplitAfter(message, ". ")
	advice := slices.DeleteFunc(sentences[1:], func(s string) bool { return !m.isFirst(strings.TrimRight(s, ". ")) })
	return strings.TrimSuffix(sentences[0]+strings.Join(advice, ""), " ")
}

// isFirst records a text, and reports whether it is new to the comment.
func (m *markdown) isFirst(text string) bool {
	if m.written == nil {
		m.written = map[string]bool{}
	}
	isNew := !m.written[text]
	m.written[text] = true
	return isNew
}

// message formats a problem and its new advice.
func (m *markdown) message(text string) string { return plainSentences(m.once(text)) }

// plainSentences shortens each sentence separately, so that a long location does not hide the advice.
func plainSentences(text string) string {
	const maxSentences = 6
	return strings.Join(mapped(strings.SplitAfterN(text, ". ", maxSentences), plain), "")
}
