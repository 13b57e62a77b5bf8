package plugin_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// In each case, reverting the wanted edit removes more than 90% of the growth, and reverting any other edit removes little or nothing.
func TestCauseOfGrowth(t *testing.T) {
	sidecar := func(hosts string) string {
		return teamResource("Sidecar", "istio-system", "default", "egress: [{hosts: ["+hosts+"]}]")
	}
	released := func(version string) string {
		return strings.Replace(banks(40, ""), "metadata: {", "metadata: {labels: {helm.sh/chart: banks-"+version+"}, ", 1)
	}
	entries := func(port int) (docs []string) {
		for i := range 30 {
			docs = append(docs, teamResource("ServiceEntry", "team-0", fmt.Sprint("api-", i), fmt.Sprintf(
				"hosts: [api%d.example.net], resolution: DNS, ports: [{number: 80, targetPort: %d, name: http, protocol: HTTP}]", i, port)))
		}
		return docs
	}
	exported := func(to string) []string { return headless(30, "networking.istio.io/exportTo: '"+to+"'", "port: 9092") }
	for name, c := range map[string]struct {
		base, head   []string
		kind, remedy string
	}{
		"chart label":     {[]string{released("1"), sidecar("./*")}, []string{released("2")}, "Sidecar", ""},
		"edited services": {append(entries(8080), sidecar("./*")), entries(8081), "Sidecar", ""},
		"unrelated import": {
			append(headless(3, "", "port: 9092"), sidecar("data/*")), append(headless(60, "", "port: 9092"), sidecar("data/*, team-1/*")),
			"StatefulSet", "data/store",
		},
		"Istio's annotation": {append(exported("."), released("1")), append(exported("*"), released("2")), "Service", "data/store"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := diffOf(t, writeMesh(t, append(teamMesh("none"), c.base...)), writeMesh(t, append(teamMesh("none"), c.head...)))
			growth := d.LargeGrowth
			cause := slices.IndexFunc(d.Inputs, func(in result.Input) bool { return in.Ref().Kind == c.kind })
			if growth == nil || !slices.Equal(growth.Inputs, []string{d.Inputs[cause].ID}) {
				t.Fatalf("got %+v, want only %+v", growth, d.Inputs[cause])
			}
			if !strings.Contains(fmt.Sprint(growth.Remedies), c.remedy) {
				t.Errorf("no remedy names %s: %+v", c.remedy, growth.Remedies)
			}
			for _, in := range d.Inputs {
				if in.Ref().Name == "banks" && in.Changes > 0 {
					t.Errorf("a label causes %d changes", in.Changes)
				}
			}
		})
	}
}
