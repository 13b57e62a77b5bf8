package reach_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// withRelease returns the data plane of a mesh whose proxies run a release of Envoy.
func withRelease(m *mesh.Mesh, release calls.Version, analyzer *calls.Analyzer) *dataplane.Network {
	network := dataplane.New(m)
	network.Analyzer = analyzer
	for _, pod := range network.Pods() {
		if pod.HasProxy() {
			network.Envoy(pod, calls.Inbound).Version, network.Envoy(pod, calls.Outbound).Version = release, release
		}
	}
	return network
}

// outcomesOf runs a comparison, and returns one line for each client of each difference.
func outcomesOf(t *testing.T, c *reach.Comparison) map[string]*reach.Destination {
	t.Helper()
	lines := map[string]*reach.Destination{}
	if err := c.Differences(t.Context(), func(d *reach.Difference) {
		r := d.Request
		if r.Source = (dataplane.Source{}); !d.Before.Equal(&d.After) {
			for id := range d.Clients.All {
				lines[fmt.Sprint(c.Clients[id].Sources, r, d.Before.Shares, d.After.Shares)] = d.Destination
			}
		}
	}); err != nil {
		t.Fatal(err)
	}
	return lines
}

// An upgrade compares its second phase only for the destinations that the first one found to depend on the release.
func TestReleaseDependentMissesNoDifference(t *testing.T) {
	// Only newer releases remove the parameter from the path.
	parameters := shop + meshtest.Workload{Name: "shop/web"}.String() + allowPaths("/api/..;v=1/open")
	unused := object("AuthorizationPolicy", "shop/unused", "rules: [{to: [{operation: {ports: ['1']}}]}]")
	elsewhere := object("ServiceEntry", "shop/other", "hosts: [other.example.com]", "ports: [{number: 81, name: http, protocol: HTTP}]")
	pairs := [][2]string{{parameters, parameters + unused}, {parameters, parameters + elsewhere}}
	dependent, skipped := len(pairs), 0
	for seed := range uint64(15) {
		m := meshtest.NewRandom(seed)
		pairs = append(pairs, [2]string{m.String(), m.Edit().String()})
	}
	for i, pair := range pairs {
		snapshots, analyzer := meshtest.Load(t, pair[0], pair[1]), calls.NewAnalyzer()
		base, head := withRelease(mesh.New(snapshots[0]), 39, analyzer), mesh.New(snapshots[1])
		first := reach.Compare(base, withRelease(head, 39, analyzer), reach.Options{WatchReleases: true})
		known, dependsOnRelease, added := outcomesOf(t, first), first.ReleaseDependent(), 0
		unwatched := outcomesOf(t, reach.Compare(base, withRelease(head, 39, analyzer), reach.Options{}))
		if got, want := slices.Sorted(maps.Keys(known)), slices.Sorted(maps.Keys(unwatched)); !slices.Equal(got, want) {
			t.Errorf("pair %d: WatchReleases changes the differences to %q, want %q", i, got, want)
		}
		for line, d := range outcomesOf(t, reach.Compare(base, withRelease(head, 37, analyzer), reach.Options{})) {
			if known[line] == nil {
				if added++; dependsOnRelease == nil || !dependsOnRelease(d) {
					t.Errorf("pair %d: missed %s", i, line)
				}
			}
		}
		if i < dependent && (added == 0 || dependsOnRelease(&reach.Destination{})) {
			t.Errorf("pair %d: the release changes %d requests, and must matter for some destinations only", i, added)
		}
		if dependsOnRelease == nil {
			skipped++
		}
	}
	if skipped == 0 {
		t.Error("every mesh depends on the release")
	}
}
