package coverage_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/coverage"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var shop = meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/cart", Ports: "{containerPort: 8080}"}.String() +
	meshtest.Object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80, targetPort: 8080}]") +
	meshtest.Object("Service", "data/redis", "selector: {app: redis}", "ports: [{name: tcp, port: 6379}]")

func account(t *testing.T, before, after string) *result.Diff {
	t.Helper()
	var sides [2]*audit.Computation
	for i, snap := range meshtest.Load(t, before, after) {
		var err error
		if sides[i], err = audit.Compute(snap, audit.Options{Details: true}); err != nil {
			t.Fatal(err)
		}
	}
	d := audit.Compare(sides[0].Audit, sides[1].Audit, "base", "head")
	coverage.Account(&coverage.Comparison{
		Diff: d, Base: dataplane.New(sides[0].Mesh()), Head: dataplane.New(sides[1].Mesh()), Selects: func(*dataplane.Pod) bool { return true },
	})
	return d
}

func TestAccount(t *testing.T) {
	const pod = "serviceAccountName: cart"
	for name, c := range map[string]struct {
		old, replacement string
		blocks, warns    bool
	}{
		"inert pod field":           {old: pod, replacement: pod + ", nodeSelector: {disk: fast}"},
		"unanalyzed pod field":      {old: pod, replacement: pod + ", hostAliases: [{ip: 192.0.2.1, hostnames: [db]}]", blocks: true},
		"unverifiable pod field":    {old: pod, replacement: pod + ", readinessGates: [{conditionType: example.com/ready}]", warns: true},
		"modeled Service field":     {old: "port: 80,", replacement: "port: 81,"},
		"unverifiable Service":      {old: "selector: {app: cart}", replacement: "selector: {app: cart}, externalIPs: [192.0.2.1]", warns: true},
		"selector of unknown pods":  {old: "{app: redis}", replacement: "{app: redis, role: primary}", blocks: true},
		"new port for unknown pods": {old: "port: 6379}", replacement: "port: 6379}, {name: http, port: 9121}"},
	} {
		d := account(t, shop, strings.Replace(shop, c.old, c.replacement, 1))
		blocks := false
		for _, gap := range d.Gaps {
			blocks = blocks || gap.Blocking()
		}
		if blocks != c.blocks || len(d.Warnings) > 0 != c.warns {
			t.Errorf("%s: got gaps %+v and warnings %+v", name, d.Gaps, d.Warnings)
		}
	}
}
