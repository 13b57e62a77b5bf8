package reach_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/internal/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/reach"
)

// secondPhase compares a base with a head twice, the second time with other releases of Envoy. It returns the second differences.
func secondPhase(t *testing.T, base, head string, unchanged *reach.Unchanged) (differences []string) {
	t.Helper()
	snapshots, analyzer := meshtest.Load(t, base, head), calls.NewAnalyzer()
	before := dataplane.New(mesh.New(snapshots[0]))
	before.Analyzer = analyzer
	for _, minor := range []int{31, 29} {
		m := mesh.New(snapshots[1])
		after := dataplane.New(m)
		after.Analyzer, differences = analyzer, nil
		for _, pod := range after.Pods() {
			if pod.HasProxy() {
				after.Envoy(pod, calls.Inbound).Version = calls.Version(minor + 8)
				after.Envoy(pod, calls.Outbound).Version = calls.Version(minor + 8)
			}
		}
		if err := reach.Compare(before, after, reach.Options{Unchanged: unchanged}).Differences(t.Context(), func(d *reach.Difference) {
			differences = append(differences, fmt.Sprint(d.Request, d.Clients, d.Before.Shares, d.After.Shares))
		}); err != nil {
			t.Fatal(err)
		}
	}
	return differences
}

func TestUnchangedSkipsNoDifference(t *testing.T) {
	// The first head differs only in a policy that matches nothing. Only newer releases remove the parameter from the path.
	parameters := shop + meshtest.Workload{Name: "shop/web"}.String() +
		allowPaths("/api/..;v=1/open")
	unused := object("AuthorizationPolicy", "shop/unused", "rules: [{to: [{operation: {ports: ['1']}}]}]")
	pairs := [][2]string{{parameters, parameters + unused}}
	for seed := range uint64(15) {
		m := meshtest.NewRandom(seed)
		pairs = append(pairs, [2]string{m.String(), m.Edit().String()})
	}
	for i, pair := range pairs {
		want, got := secondPhase(t, pair[0], pair[1], nil), secondPhase(t, pair[0], pair[1], &reach.Unchanged{})
		if !slices.Equal(got, want) || i == 0 && len(want) == 0 {
			t.Errorf("pair %d: got %q, want %q", i, got, want)
		}
	}
}
