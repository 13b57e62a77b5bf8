package shell_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
)

func TestJoin(t *testing.T) {
	got := shell.Join("lint", "--demo=true", "apps/prod.yaml", "", "my dir", "it's", "$HOME", "*.example.com", "a\n")
	const want = `lint --demo=true apps/prod.yaml '' 'my dir' 'it'\''s' '$HOME' '*.example.com' 'a` + "\n'"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
