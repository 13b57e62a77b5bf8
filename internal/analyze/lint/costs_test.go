package lint

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func TestRelatedCostsReachTheMinimumTogether(t *testing.T) {
	p, _ := runRules(t, strictWeb, Options{Rules: []*Rule{}})
	p.Audit.Groups[0].Bytes.Total = 3_000_000
	weigh := func(sums map[string]int64) map[string]*cost {
		return p.weighScopes(p.Mesh.Views[0], result.Sidecar, func(*result.Scope) map[string]int64 { return sums })
	}
	if got := weigh(map[string]int64{"a": 600_000, "b": 300_000}); len(got) != 0 {
		t.Errorf("900 kB are reported: %v", got)
	}
	sums := map[string]int64{"a": 600_000, "b": 300_000, "below 5%": 100_000}
	if got := weigh(sums); len(got) != 2 || got["a"].String() != "20% of a proxy's configuration (600 of 3000 kB)" {
		t.Errorf("of 1 MB, got %v", got)
	}
}
