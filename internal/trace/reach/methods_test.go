package reach

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

func TestMethodCacheAgreesWithTraces(t *testing.T) {
	reused, distinguished := 0, 0
	for seed := range uint64(10) {
		network := dataplane.New(mesh.New(meshtest.Load(t, meshtest.NewRandom(seed).String())[0]))
		check := func(g *Group) {
			for _, traced := range g.Traces {
				paths, err := network.Trace(g.Client.Request(traced.Request, Base))
				if err != nil {
					t.Fatal(err)
				}
				got := traced.Paths[Base]
				if !slices.EqualFunc(got, paths, func(a, b dataplane.Path) bool {
					return a.Outcome.Reason == b.Outcome.Reason && a.Outcome.Status == b.Outcome.Status && a.Backend() == b.Backend()
				}) {
					t.Errorf("seed %d, %+v: got %+v, want %+v", seed, traced.Request, got[0].Outcome, paths[0].Outcome)
				}
				if got[0].Steps[0].Flow.Request.Method != traced.Request.Method {
					reused++
				} else if traced.Request.Method != "" {
					distinguished++
				}
			}
		}
		all := func(*Destination) bool { return true }
		if err := Single(network, Options{}).Survey(t.Context(), Survey{Destination: all, Visit: check}); err != nil {
			t.Fatal(err)
		}
	}
	if reused == 0 || distinguished == 0 {
		t.Errorf("%d traces were reused and %d were not, want some of each", reused, distinguished)
	}
}
