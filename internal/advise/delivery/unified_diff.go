package delivery

import (
	"bytes"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const showsCredential = "it would show a credential in the lines around the edit"

func (pl *placer) fromTop(name string) string {
	relative, _ := slashpath.Rel(pl.top().Key(), name) // both are absolute
	return relative
}

// unifiedDiff returns the drafts as a patch for git apply. It records a failure for each draft that a report must not show.
// The patch has no "diff --git" lines. With them, Git would silently skip the files outside the current directory.
func (s *stage) unifiedDiff() string {
	var patch strings.Builder
	for _, d := range s.sorted() {
		name := s.fromTop(d.path)
		old := "a/" + name
		if d.raw == nil {
			old = "/dev/null"
		}
		hunks, isSafe := s.hunksOf(d)
		isText := utf8.ValidString(name+hunks) && !strings.ContainsAny(hunks, "\x00\x1b") && !strings.ContainsAny(name, "\x1b\t\r\n")
		switch {
		case bytes.Equal(d.raw, d.content), !isText, !filepath.IsLocal(name), s.local.Contains(d.path):
			s.failures.add("A patch cannot express the edit.", d.placements...)
		case !isSafe:
			s.failures.add(showsCredential, d.placements...)
		}
		patch.WriteString("--- " + old + "\n+++ b/" + name + "\n" + hunks)
	}
	return patch.String()
}

// hunksOf returns false if the hunks cannot avoid a credential.
func (s *stage) hunksOf(d *draft) (hunks string, isSafe bool) {
	masker := snapshot.NewMasker()
	masker.Granted = s.options.Mesh.AllCredentials()
	for _, doc := range d.documents {
		hasSchema := len(doc.manifests) > 0 || kustomize.IsFileName(path.Base(d.path))
		masker.Remember(doc.value, !hasSchema)
	}
	lines := slices.Collect(strings.Lines(string(d.raw)))
	hunks, isSafe = formatHunks(lines, changesBetween(d.raw, d.content), func(i int) bool {
		return masker.IsInLine(lines[:i], lines[i]) || s.secrets.VariableIn(lines[i]) != ""
	})
	return hunks, isSafe && !masker.IsInExcerpt(hunks) && s.secrets.VariableIn(hunks) == ""
}

// A lineChange replaces the old lines from start to just before end, which count from 0. Lines keep their line endings.
type lineChange struct {
	start, end int
	added      []string
}

const noNewline = "\n\\ No newline at end of file\n"

func changesBetween(before, after []byte) (changes []lineChange) {
	_, hunks, _ := strings.Cut(string(diff.Diff("", before, "", after)), "\n@@")
	at, isOpen := 0, false
	for text := "@@" + hunks; len(text) > len("@@"); {
		line, rest, _ := strings.Cut(text, "\n")
		text, isOpen = rest, isOpen && (line[0] == '+' || line[0] == '-')
		content := line[1:] + "\n"
		if rest, isLast := strings.CutPrefix(rest, noNewline[1:]); isLast {
			text, content = rest, line[1:]
		}
		if !isOpen && (line[0] == '+' || line[0] == '-') {
			changes, isOpen = append(changes, lineChange{start: at, end: at}), true
		}
		switch line[0] {
		case '@':
			_, _ = fmt.Sscanf(line, "@@ -%d", &at) // the library wrote it
			at = max(0, at-1)
		case '+':
			changes[len(changes)-1].added = append(changes[len(changes)-1].added, content)
		case '-':
			at++
			changes[len(changes)-1].end = at
		default:
			at++
		}
	}
	return changes
}

// asAppendix returns a change that only appends documents as a hunk that shows no old line.
// Git applies such a hunk at the end of the file, unless the file has a single line.
func (c lineChange) asAppendix(lines []string) (_ lineChange, isAppendix bool) {
	if c.end != len(lines) || len(lines) < 2 {
		return c, false
	}
	added := c.added
	if onlyEndsLine := c.end-c.start == 1 && len(added) > 1 && strings.TrimRight(added[0], "\r\n") == lines[c.start]; onlyEndsLine {
		c = lineChange{c.end, c.end, append([]string{added[0][len(lines[c.start]):]}, added[1:]...)}
		added = added[1:]
	}
	return c, c.start == c.end && len(added) > 0 && strings.HasPrefix(added[0], "---")
}

// contextLines are shown on each side of a change, so that a hunk fits no other resource. Git needs one, except at the end of a file.
const contextLines = 3

// formatHunks shows the unchanged lines around each change, up to the first that has a credential.
// It returns false if that leaves too few, or if a changed line has one.
func formatHunks(lines []string, changes []lineChange, hasCredential func(line int) bool) (text string, isSafe bool) {
	var out, body strings.Builder
	write := func(sign string, lines []string) {
		for _, line := range lines {
			body.WriteString(sign + line)
			if !strings.HasSuffix(line, "\n") {
				body.WriteString(noNewline)
			}
		}
	}
	// The open hunk has the old lines from first to just before last. It adds growth lines, and the earlier hunks add shift.
	first, last, growth, shift := 0, 0, 0, 0
	flush := func(end int) {
		if body.Len() > 0 {
			write(" ", lines[last:end])
			count := end - first
			fmt.Fprintf(&out, "@@ -%d,%d +%d,%d @@\n%s", first+min(count, 1), count, first+shift+min(count+growth, 1), count+growth, body.String())
		}
		body.Reset()
		shift, growth = shift+growth, 0
	}
	isSafe = true
	shown := 0 // the end of the last change's context
	for _, c := range changes {
		appendix, isAppendix := c.asAppendix(lines)
		from, to := c.start, c.end
		for from > max(0, c.start-contextLines) && !hasCredential(from-1) {
			from--
		}
		for to < min(len(lines), c.end+contextLines) && !hasCredential(to) {
			to++
		}
		isJoined := body.Len() > 0 && from <= shown
		if isAppendix && (!isJoined || shown <= c.start) {
			c, from, isJoined = appendix, appendix.start, false
		}
		isAtEnd := c.start == len(lines) && len(lines) != 1
		hasContext := (from < c.start || c.start == 0 || isAtEnd) && (to > c.end || c.end == len(lines))
		for i := c.start; i < c.end; i++ {
			isSafe = isSafe && !hasCredential(i)
		}
		isSafe = isSafe && hasContext
		if !isJoined {
			flush(shown)
			first, last = from, from
		}
		write(" ", lines[last:c.start])
		write("-", lines[c.start:c.end])
		write("+", c.added)
		last, shown, growth = c.end, to, growth+len(c.added)-(c.end-c.start)
	}
	flush(shown)
	return out.String(), isSafe
}
