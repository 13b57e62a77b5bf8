package slashpath_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
)

func TestFromWindowsPattern(t *testing.T) {
	for pattern, want := range map[string]string{
		`apps/prod`:          `apps/prod`,
		`..\apps\*\a?.yaml`:  `../apps/*/a?.yaml`,
		`apps\\[old\]\\{a\}`: `apps/\[old\]/\{a\}`,
	} {
		if got := slashpath.FromWindowsPattern(pattern); got != want {
			t.Errorf("%s became %s, want %s", pattern, got, want)
		}
	}
}
