package textscan

import (
	"math/rand/v2"
	"testing"
)

func TestMatchEqualsRegexp(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, pattern := range []string{`ab|ac`, `(?m)^a+(b|c*)é`, `(?i)ab`, `[aA]b`, `(ab)?c`, `a(bc){0,2}`, `(ab|)c$`, `\bab{2}`} {
		r := MustCompile(pattern)
		matches := 0
		for range 2000 {
			text := ""
			for range random.IntN(7) {
				text += []string{"a", "b", "c", "A", "é", "\n"}[random.IntN(6)]
			}
			want := r.Regexp.MatchString(text)
			if r.MatchString(text) != want || r.Match([]byte(text)) != want {
				t.Errorf("%s in %q: want %t", pattern, text, want)
			}
			if want {
				matches++
			}
		}
		if matches == 0 {
			t.Errorf("%s matched no text", pattern)
		}
	}
}
