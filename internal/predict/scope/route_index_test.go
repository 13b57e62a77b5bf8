package scope

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestRouteIndexFindsEverySelectedVirtualService(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 0))
	pick := func(values ...string) string { return values[rng.IntN(len(values))] }
	host := func() string {
		return pick("a.x.com", "b.x.com", "a.y.com", "b.y.com", "x.com", "*.x.com", "*.com", "*")
	}
	selected, skipped := 0, 0
	for range 500 {
		var all []*mesh.VirtualService
		for i := range 12 {
			meta := &snapshot.Meta{Namespace: pick("a", "b", "c"), Name: fmt.Sprint(i)}
			all = append(all, &mesh.VirtualService{Meta: meta, Spec: &networking.VirtualService{Hosts: []string{host(), host()}}})
		}
		var entries []string
		for range 1 + rng.IntN(3) {
			entries = append(entries, pick("a", "b", ".", "*", "~b")+"/"+host())
		}
		hosts := parseEgressHosts(entries, "c", true)
		imported := func(list []*mesh.VirtualService) []*mesh.VirtualService {
			return slices.DeleteFunc(slices.Clone(list), func(vs *mesh.VirtualService) bool { return !hosts.selects(vs) })
		}
		index := indexRoutes(all)
		candidates := index.candidates(hosts)
		got, want := imported(candidates), imported(all)
		if !slices.Equal(got, want) {
			t.Fatalf("%v imports %d VirtualServices with the index, and %d without it, or in another order", entries, len(got), len(want))
		}
		selected += len(want)
		skipped += len(all) - len(candidates)
	}
	if selected == 0 || skipped == 0 {
		t.Errorf("%d VirtualServices were selected and %d skipped, want some of each", selected, skipped)
	}
}
