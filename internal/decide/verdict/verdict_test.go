package verdict_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/verdict"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// Only equal meshes are skipped.
func TestSkipUnchanged(t *testing.T) {
	file := filepath.Join(t.TempDir(), "mesh.yaml")
	read := func(r *meshtest.Random) (base, head *input.Mesh) {
		if err := os.WriteFile(file, []byte(r.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		sides := &input.Sides{Base: file, Head: file, Options: input.Options{Loaded: func(*load.Result) {}, Notef: t.Logf}}
		base, head, err := sides.Read(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return base, head
	}
	options := verdict.Options{Sides: &input.Sides{}, SkipUnchanged: true, Paths: filepath.ToSlash, Progressf: func(string, ...any) {}}
	for seed := range uint64(8) {
		random := meshtest.NewRandom(seed)
		base, same := read(random)
		_, edited := read(random.Edit())
		for _, head := range []*input.Mesh{same, edited} {
			want := head == same
			d, err := verdict.Run(t.Context(), base, head, options)
			if err != nil {
				t.Fatal(err)
			}
			if d.Unchanged != want || want && d.Result != result.GatePassed {
				t.Errorf("seed %d: unchanged is %v with the result %s, want %v", seed, d.Unchanged, d.Result, want)
			}
		}
	}
}

func TestWorstEnvironmentLeads(t *testing.T) {
	reports := []*result.Diff{
		{Environment: "unchanged", Result: result.GatePassed, Unchanged: true}, {Environment: "changed", Result: result.GatePassed},
		verdict.Unread("unread", os.ErrNotExist), {Environment: "broken", Result: result.GateFailed},
	}
	for i, worst := range reports {
		if d := verdict.Combine(reports[:i+1]); d.Environment != worst.Environment || len(d.OtherEnvironments) != i {
			t.Errorf("%s leads %d others, want %s and %d", d.Environment, len(d.OtherEnvironments), worst.Environment, i)
		}
	}
}
