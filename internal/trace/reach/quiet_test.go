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

// Each variant stands for another order: it has the same pods, and another resource wins on both sides.
func TestQuietSearchesHideNoDifference(t *testing.T) {
	clients := meshtest.Workload{Name: "shop/web"}.String()
	paths := allowPaths(numbered("/p%d", 30)...)
	strict := object("PeerAuthentication", "shop/strict", "mtls: {mode: STRICT}")
	denyWeb := object("AuthorizationPolicy", "shop/deny", "action: DENY", "rules: [{from: [{source: {namespaces: [shop]}}]}]")
	variants := []string{"", route("a.example.com", "name: all"), route("*.example.com", "name: all"), strict, denyWeb, ""}
	quiet := reach.QuietSearches{}
	differences := 0
	for _, policy := range []string{"{outlierDetection: {consecutive5xxErrors: 9}}", "{tls: {mode: DISABLE}}"} {
		edit := object("DestinationRule", "shop/cart", "host: cart", "trafficPolicy: "+policy)
		for i, variant := range variants {
			base := shop + clients + paths + variant
			snapshots := meshtest.Load(t, base, base+edit)
			describe := func(shared reach.QuietSearches) (lines []string) {
				o := reach.Options{Quiet: shared, StillFails: func(d *reach.Difference) { lines = append(lines, fmt.Sprint(d.Request)) }}
				c := reach.Compare(dataplane.New(mesh.New(snapshots[0])), dataplane.New(mesh.New(snapshots[1])), o)
				if err := c.Differences(t.Context(), func(d *reach.Difference) {
					differences++
					lines = append(lines, fmt.Sprint(d.Request, d.Clients, d.Before.Shares, d.After.Shares))
				}); err != nil {
					t.Fatal(err)
				}
				return append(lines, fmt.Sprint(c.Gaps))
			}
			if got, want := describe(quiet), describe(nil); !slices.Equal(got, want) {
				t.Errorf("%s, variant %d: got %q, want %q", policy, i, got, want)
			}
		}
	}
	if differences == 0 || len(quiet) == 0 {
		t.Errorf("got %d differences and %d quiet searches, want some of each", differences, len(quiet))
	}
}
