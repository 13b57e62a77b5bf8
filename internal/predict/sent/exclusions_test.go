package sent_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/sent"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
)

// TurnedAway skips most of a prediction, but must return the same exclusions as a complete one.
func TestExclusionsMatchCompletePrediction(t *testing.T) {
	extra := meshtest.Object("VirtualService", "shop/second", "hosts: [cart]", "http: [{route: [{destination: {host: pay}}]}]") +
		meshtest.Object("EnvoyFilter", "shop/remove",
			"configPatches: [{applyTo: CLUSTER, match: {cluster: {subset: v2}}, patch: {operation: REMOVE}}]")
	rules := map[string]bool{}
	for seed := range uint64(6) {
		view := mesh.New(meshtest.Load(t, meshtest.NewRandom(seed).String()+extra)[0]).Views[0]
		for _, proxy := range view.Proxies {
			all := scope.NewExplainRecorder(nil)
			xds.New(view, scope.NewScoper(view, all), all).Project([]*mesh.Proxy{proxy}, func(int) {})
			for _, e := range all.Exclusions() {
				rules[e.Reason.Rule] = true
				want := slices.DeleteFunc(slices.Clone(all.Exclusions()), func(other scope.Exclusion) bool { return other.Subject != e.Subject })
				if got := sent.TurnedAway(proxy, func(subject string) bool { return subject == e.Subject }); !slices.Equal(got, want) {
					t.Fatalf("seed %d, %s: got %v, want %v", seed, proxy.Name, got, want)
				}
			}
		}
	}
	if !rules["CDS-16"] || !rules["RDS-5"] {
		t.Errorf("the meshes must exclude clusters and virtual hosts, got %v", rules)
	}
}
