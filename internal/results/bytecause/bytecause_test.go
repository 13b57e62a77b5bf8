package bytecause_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/bytecause"
)

func TestByGroupAddsMeasuredBytesAndEqualShares(t *testing.T) {
	d := &result.Diff{
		Groups:    []result.DiffGroup{{ID: "web"}, {ID: "cart"}},
		Audiences: []result.Audience{{ID: "both", Groups: []string{"web", "cart"}}, {ID: "only cart", Groups: []string{"cart"}}},
		Changes: []result.Change{
			{Audience: "both", Inputs: []string{"i1"}, Measured: true, BytesByInput: map[string]int64{"i1": 700, "i2": 30}},
			{Audience: "only cart", Inputs: []string{"i2", "i3"}, LeastBytes: 100, MostBytes: 300},
		},
	}
	want := map[string]map[string]int64{"web": {"i1": 700, "i2": 30}, "cart": {"i1": 700, "i2": 30 + 200/2, "i3": 200 / 2}}
	for _, groups := range [][]string{{"web"}, {"cart"}, {"web", "cart"}} {
		got := bytecause.ByGroup(d, groups)
		for _, group := range groups {
			if !maps.Equal(got[group], want[group]) {
				t.Errorf("of %q, %s has %v, want %v", groups, group, got[group], want[group])
			}
		}
	}
}

func TestMainOmitsSmallAndOppositeCauses(t *testing.T) {
	bytes := map[string]int64{"i1": 50, "i2": 1000, "i3": 49, "i4": -400}
	if got := bytecause.Main(bytes, 1); !slices.Equal(got, []string{"i2", "i1"}) {
		t.Errorf("the causes of growth are %q", got)
	}
	if got := bytecause.Main(bytes, -1); !slices.Equal(got, []string{"i4"}) {
		t.Errorf("the causes of a saving are %q", got)
	}
}
