package reach_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

func TestRestartAgreesWithNewComparison(t *testing.T) {
	describe := func(c *reach.Comparison) (lines []string) {
		if err := c.Differences(t.Context(), func(d *reach.Difference) {
			lines = append(lines, fmt.Sprint(d.Request, d.Clients, d.Before.Shares, d.After.Shares))
		}); err != nil {
			t.Fatal(err)
		}
		return append(lines, fmt.Sprint(len(c.Clients), c.Gaps))
	}
	differences := 0
	for seed := range uint64(15) {
		m := meshtest.NewRandom(seed)
		snapshots := meshtest.Load(t, m.String(), m.EditKinds("AuthorizationPolicy", "VirtualService").String())
		compare := func(o reach.Options) *reach.Comparison {
			return reach.Compare(dataplane.New(mesh.New(snapshots[0])), dataplane.New(mesh.New(snapshots[1])), o)
		}
		first := compare(reach.Options{Budget: 1, MayExist: func(_, _ string) bool { return true }})
		describe(first)
		got, want := describe(first.Restart()), describe(compare(reach.Options{}))
		if differences += len(want) - 1; !slices.Equal(got, want) {
			t.Errorf("seed %d: got %q, want %q", seed, got, want)
		}
	}
	if differences == 0 {
		t.Error("no edit changed a request")
	}
}
