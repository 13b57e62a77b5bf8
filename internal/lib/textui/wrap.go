package textui

import (
	"iter"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/rivo/uniseg"
)

// Width returns the number of terminal columns that s occupies.
func Width(s string) int { return uniseg.StringWidth(s) }

// Wrap breaks one line of text into lines of at most width columns; 0 means no limit. The first
// line starts with first and the others with rest. A word that is too long overflows its line.
func Wrap(first, rest, text string, width int) []string {
	if width == 0 || Width(first+text) <= width {
		return []string{strings.TrimRight(first+text, " ")}
	}
	var lines []string
	line, used, empty := first, Width(first), true
	for word := range withUnits(words(text)) {
		if !empty && used+Width(strings.TrimRight(word, " ")) > width {
			lines = append(lines, strings.TrimRight(line, " "))
			line, used = rest, Width(rest)
		}
		line, used, empty = line+word, used+Width(word), false
	}
	return append(lines, strings.TrimRight(line, " "))
}

// words splits text after spaces, and at the Unicode line break opportunities (UAX #14) of scripts
// that use no spaces. It ignores those after ASCII punctuation, so that host names, flags and URLs
// stay in one piece for copying and searching.
func words(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := range strings.SplitAfterSeq(text, " ") {
			word, state := rest, -1
			for rest != "" {
				var segment string
				segment, rest, _, state = uniseg.FirstLineSegmentInString(rest, state)
				if rest != "" && segment[len(segment)-1] < utf8.RuneSelf {
					continue
				}
				if !yield(word[:len(word)-len(rest)]) {
					return
				}
				word = rest
			}
		}
	}
}

var (
	endsWithNumber = regexp.MustCompile(`\d $`)
	startsWithUnit = regexp.MustCompile(`^([kMGT]?B|[KMGT]iB|bytes?|[mµ]?s|min|h|CPUs?|(second|minute|hour|day)s?)\b`)
)

// withUnits joins each number with the unit that follows it, so that no line ends between them.
func withUnits(words iter.Seq[string]) iter.Seq[string] {
	return func(yield func(string) bool) {
		pending := ""
		for word := range words {
			if pending == "" || startsWithUnit.MatchString(word) && endsWithNumber.MatchString(pending) {
				pending += word
				continue
			}
			if !yield(pending) {
				return
			}
			pending = word
		}
		yield(pending)
	}
}

func spaces(n int) string { return strings.Repeat(" ", max(n, 0)) }

func pad(s string, width int) string { return s + spaces(width-Width(s)) }
