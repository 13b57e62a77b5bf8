package textscan

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

var patterns = []string{
	`ab|ac`, `(?m)^a+(b|c*)é`, `(?i)ab`, `[aA]b`, `(ab)?c`, `a(bc){0,2}`, `(ab|)c$`, `\bab{2}`,
	`(?m)^\s*ab *(c|A)\s`, `(?s)c.*?ab\b`, `(?U)[ab]+c(.+)$`, `^(b*)a\B`, `(a*)`, `(?m)c$\n^|(?i:A)bé`, `(?:a(b))+\z`,
}

// checkEqualsRegexp reports whether the text matches.
func checkEqualsRegexp(t *testing.T, r *Regexp, text string) bool {
	t.Helper()
	const template = "<$1>"
	plain := r.Regexp
	for method, results := range map[string][2]any{
		"Match":                      {r.Match([]byte(text)), plain.MatchString(text)},
		"MatchString":                {r.MatchString(text), plain.MatchString(text)},
		"FindAllString":              {r.FindAllString(text, -1), plain.FindAllString(text, -1)},
		"FindAllStringSubmatch":      {r.FindAllStringSubmatch(text, 1), plain.FindAllStringSubmatch(text, 1)},
		"FindAllStringSubmatchIndex": {r.FindAllStringSubmatchIndex(text, -1), plain.FindAllStringSubmatchIndex(text, -1)},
		"ReplaceAll":                 {string(r.ReplaceAll([]byte(text), []byte(template))), plain.ReplaceAllString(text, template)},
	} {
		if !reflect.DeepEqual(results[0], results[1]) {
			t.Errorf("%s of %s in %q: got %v, want %v", method, r, text, results[0], results[1])
		}
	}
	return plain.MatchString(text)
}

func TestMatchEqualsRegexp(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, pattern := range patterns {
		r := MustCompile(pattern)
		matches := 0
		for i := range 2000 {
			text := ""
			for range random.IntN(7) {
				text += []string{"a", "b", "ab", "c", "A", "é", "\n", "\xff"}[random.IntN(8)]
			}
			if checkEqualsRegexp(t, r, text) {
				matches++
			}
			if i%10 == 0 {
				checkEqualsRegexp(t, r, strings.Repeat("-", minRemembered)+"\n"+text)
			}
		}
		if matches == 0 {
			t.Errorf("%s matched no text", pattern)
		}
	}
}

func FuzzEqualsRegexp(f *testing.F) {
	for _, pattern := range patterns {
		f.Add(pattern, "cab\nabc é")
	}
	f.Fuzz(func(t *testing.T, pattern, text string) {
		if _, err := regexp.Compile(pattern); err == nil {
			checkEqualsRegexp(t, MustCompile(pattern), text)
		}
	})
}

// The text has each literal of the pattern, but no match.
func BenchmarkMatch(b *testing.B) {
	r := MustCompile(`(?m)^\s*kind: *(Service|Namespace)\s`)
	text := bytes.Repeat([]byte("kind: ServiceAccount\nmetadata:\n  name: shop\n  labels:\n    team: checkout\n---\n"), 10_000)
	for name, match := range map[string]func([]byte) bool{"regexp": r.Regexp.Match, "textscan": r.Match} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			for b.Loop() {
				match(text)
			}
		})
	}
}
