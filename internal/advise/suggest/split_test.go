package suggest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// ring returns a namespace of 20 applications, each of which calls the next.
func ring() (mesh, observed string) {
	for i := range 20 {
		mesh += deployment(fmt.Sprint("shop/s", i), 1, "") + service(fmt.Sprint("shop/s", i), httpPort)
		observed += fmt.Sprintf("shop,s%d,s%d.shop\n", i, (i+1)%20)
	}
	return mesh, observed
}

func TestSplitNamespace(t *testing.T) {
	workload := func(name, labels, pod string) string {
		return object("Deployment", "shop/"+name, "selector: {matchLabels: {"+labels+"}}, template: {metadata: {labels: {"+labels+"}}, "+
			"spec: {containers: [{name: app, image: app}], "+pod+"}}")
	}
	const s0, xToS5 = "s0: ./s0.shop@ ./s1.shop@", "shop,x,s5.shop"
	for name, c := range map[string]struct {
		mesh, traffic, want string
		sidecars            int
	}{
		"all observed":    {"", "", s0, 20},
		"silent workload": {deployment("shop/x", 1, "") + service("ops/a", httpPort), "", "x: ~/*", 21},
		"versioned label": {deployment("shop/x-v1", 1, "") + service("ops/a", httpPort) + service("ops/b", httpPort),
			"shop,x-v1,a.ops", "default: ./* ops/a.ops@", 21},
		"second version":   {workload("x", "app: s0, version: v2", ""), xToS5, s0 + " ./s5.shop@", 20},
		"silent version":   {workload("x", "app: s0, version: v2", ""), "", s0, 20},
		"nested selectors": {workload("x", "app: s0, component: worker", ""), xToS5, "x: ./s0.shop@ ./s5.shop@", 20},
		"departed client":  {"", xToS5, s0, 20},
		"departed version": {"", "shop,s0-v1,s5.shop", s0 + " ./s5.shop@", 20},
		"route":            {route("shop/old", "s7", "s1"), "", s0 + " ./s7.shop@", 20},
		"existing Sidecar": {object("Sidecar", "shop/default", "egress: [{hosts: [./*, istio-system/*]}]"), "", s0 + " istio-system/*", 20},
		"mounted ConfigMap": {
			workload("x", "app: x", "volumes: [{name: c, configMap: {name: c}}]") + configMap("shop/c", "url: s6.shop"), xToS5,
			s0 + "; x: ./s5.shop@ ./s6.shop@", 21,
		},
		"allowed account": {
			workload("x", "app: x", "serviceAccountName: x") + object("AuthorizationPolicy", "shop/s6",
				"selector: {matchLabels: {app: s6}}, rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/x]}}]}]"), xToS5,
			s0 + "; x: ./s5.shop@ ./s6.shop@", 21,
		},
	} {
		t.Run(name, func(t *testing.T) {
			mesh, observed := ring()
			r := run(t, mesh+c.mesh, observed+c.traffic, Options{})
			for want := range strings.SplitSeq(c.want, "; ") {
				if got := strings.Split(summary(r), "; "); len(got) != c.sidecars || !slices.Contains(got, want) {
					t.Errorf("got %q, want %d Sidecars including %q; skipped: %v", got, c.sidecars, want, r.Skipped)
				}
			}
		})
	}
	mesh, observed := ring()
	if got := summary(run(t, mesh, "", Options{DeclaredOnly: true})); got != "" {
		t.Errorf("without traffic data, workloads lose their own namespace: %s", got)
	}
	if got := summary(run(t, mesh, observed, Options{Canary: "s0"})); got != "s0-canary: ./s0.shop@ ./s1.shop@" {
		t.Errorf("canary: %s", got)
	}
}
