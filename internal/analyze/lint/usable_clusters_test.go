package lint_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// All namespaces share the route, but only those that see the DestinationRule have a cluster for its subset.
func TestSharedRouteFailsOnlyWhereItsClusterIsMissing(t *testing.T) {
	meshtest.ShareShortLists(t)
	teams := []string{"a", "b", "c"}
	manifests := meshtest.Namespaces("a", "b", "c", "shop") + meshtest.Workload{Name: "shop/cart-v1"}.String() +
		meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{route: [{destination: {host: cart, subset: v1}}]}]")
	for _, name := range []string{"cart", "one", "two", "three", "four", "five"} {
		manifests += meshtest.Object("Service", "shop/"+name, "selector: {app: cart}", "ports: [{name: http, port: 80}]")
	}
	for _, team := range teams {
		manifests += meshtest.Workload{Name: team + "/web"}.String()
	}
	for selection := range 1 << len(teams) {
		exportTo := []string{"shop"}
		var want, got []string
		for i, team := range teams {
			if selection&(1<<i) != 0 {
				exportTo = append(exportTo, team)
			} else {
				want = append(want, team+"/web")
			}
		}
		rule := meshtest.Object("DestinationRule", "shop/cart", "host: cart", "subsets: [{name: v1, labels: {version: v1}}]",
			"exportTo: ["+strings.Join(exportTo, ", ")+"]")
		report, err := lint.Run(meshtest.Load(t, manifests+rule)[0], lint.Options{})
		if err != nil {
			t.Fatal(err)
		}
		for _, finding := range report.Findings {
			if finding.Rule != "MA1070" && strings.HasPrefix(finding.Symptom, "503") { // MA1070 only samples the clients
				got = append(got, finding.Examples...)
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("exportTo %v: requests fail from %v, want %v", exportTo, got, want)
		}
	}
}
