package cost_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/cost"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func predict(t *testing.T, snap *snapshot.Snapshot, brief bool) *result.Audit {
	t.Helper()
	a, err := audit.Run(snap, audit.Options{Brief: brief, Costs: true})
	if err != nil {
		t.Fatal(err)
	}
	var charged, caused, received int64
	for _, r := range a.Costs.Resources {
		charged += max(r.Total, 0)
	}
	for _, bytes := range a.Costs.Other {
		charged, caused = charged+max(bytes, 0), caused+bytes
	}
	caused -= a.Costs.Other[result.OtherPods] // namespaces cause these too
	for _, n := range a.Costs.Namespaces {
		caused, received = caused+n.Caused, received+n.Received
	}
	if total := a.Mesh.Totals.Bytes; charged != total || caused != total || received != total {
		t.Errorf("%d bytes charged, %d caused and %d received, want %d: %+v", charged, caused, received, total, a.Costs)
	}
	return a
}

// repeat joins n copies of a text, in which # is the copy's number.
func repeat(n int, text, separator string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = strings.ReplaceAll(text, "#", fmt.Sprint(i))
	}
	return strings.Join(items, separator)
}

// extras returns one resource of each kind, with about n entries.
func extras(n int) []string {
	list := func(item string) string { return "[" + repeat(n, item, ", ") + "]" }
	patch := func(applyTo, patch string) string {
		return meshtest.Object("EnvoyFilter", "istio-system/big", "configPatches: [{applyTo: "+applyTo+", patch: {"+patch+"}}]")
	}
	redirects, text := "http: "+list("{match: [{uri: {exact: /old/#}}], redirect: {uri: /new/#}}"), strings.Repeat("x", 40*n)
	service := meshtest.Object("Service", "front/big", "selector: {app: ui}", "ports: [{name: http, port: 8000}]")
	return []string{
		"",
		meshtest.Object("VirtualService", "edge/big", "hosts: [blog.example.com]", "gateways: [public, mesh]", redirects),
		service + meshtest.Object("VirtualService", "front/big", "hosts: [big]", redirects),
		service + meshtest.Object("DestinationRule", "front/big", "host: big", "subsets: "+list("{name: v#, labels: {version: v#}}")),
		meshtest.Object("ServiceEntry", "shop/big", "hosts: "+list("h#.example"), "ports: [{number: 8443, name: tls, protocol: TLS}]"),
		meshtest.Object("AuthorizationPolicy", "istio-system/big", "rules: "+list("{from: [{source: {namespaces: [n#]}}]}")),
		meshtest.Object("RequestAuthentication", "istio-system/big", "jwtRules: "+list("{issuer: i#, jwksUri: 'https://keys.example/#'}")),
		patch("CLUSTER", "operation: MERGE, value: {alt_stat_name: "+text+"}"),
		patch("HTTP_FILTER", "operation: INSERT_FIRST, value: {name: "+text+"}"),
		patch("VIRTUAL_HOST", "operation: MERGE, value: {request_headers_to_remove: ["+text+"]}"),
	}
}

func TestRemovingLargestResourceSavesItsCharge(t *testing.T) {
	kinds := map[string]bool{}
	for seed := range int(meshtest.Seeds(40, 120)) {
		random := meshtest.NewRandom(uint64(seed))
		if seed%3 == 2 {
			random = meshtest.NewRandomAmbient(uint64(seed))
		}
		choices := extras(1 + rand.New(rand.NewPCG(uint64(seed), 2)).IntN(120)) //nolint:gosec // tests must be repeatable
		snap := meshtest.Load(t, random.String()+choices[seed%len(choices)])[0]
		before := predict(t, snap, true)
		if diff := cmp.Diff(predict(t, snap, false).Costs, before.Costs); diff != "" {
			t.Errorf("seed %d (-complete +brief):\n%s", seed, diff)
		}
		top := before.Costs.Resources[0]
		after := predict(t, snap.With(func(m *snapshot.Meta) bool { return m.Ref() == top.Object }, &snapshot.Snapshot{}), true)
		if saving := before.Mesh.Totals.Bytes - after.Mesh.Totals.Bytes; 10*max(saving-top.Total, top.Total-saving) > top.Total {
			t.Errorf("seed %d: the removal saves %d bytes, but the charge is %+v", seed, saving, top)
		}
		kinds[top.Object.Kind] = true
	}
	if len(kinds) < 7 {
		t.Errorf("only these kinds were the largest: %v", kinds)
	}
}

func TestLargest(t *testing.T) {
	base := meshtest.Namespaces("front", "edge") + meshtest.GatewayWorkload("edge/ingress") +
		meshtest.Workload{Name: "front/ui", Replicas: 4}.String()
	server := "{port: {number: 8443, name: s#, protocol: HTTPS}, hosts: [h#.example], tls: {mode: SIMPLE, credentialName: c#}}"
	policies := meshtest.Object("Gateway", "edge/public", "selector: {app: ingress}", "servers: ["+repeat(60, server, ", ")+"]") +
		meshtest.Object("Service", "edge/ingress", "selector: {app: ingress}", "ports: [{name: https, port: 8443}]") +
		repeat(60, meshtest.Object("AuthorizationPolicy", "edge/p#", "rules: [{to: [{operation: {hosts: [h#.example]}}]}]"), "")
	routes := meshtest.Object("VirtualService", "front/big", "hosts: [big]",
		"http: ["+repeat(10, "{match: [{uri: {exact: /#}}], route: [{destination: {host: big, subset: v#}}]}", ", ")+"]")
	for want, objects := range map[string]string{
		"0 VirtualService: 400 routes, sent to 4 sidecars because gateways is unset or includes mesh": extras(400)[2],
		"0 DestinationRule: 30 of 40 subsets without a route, sent to 5 proxies":                      extras(40)[3] + routes,
		"60 AuthorizationPolicy: copied into 60 filter chains, each sent to 1 proxy":                  policies,
	} {
		top := predict(t, meshtest.Load(t, base+objects)[0], true).Costs.Largest[0]
		if got := fmt.Sprintf("%d %s: %s", top.Merged, top.Object.Kind, top.Why); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestLargeMessages(t *testing.T) {
	const uid = "Kubernetes//Pod/team-checkout/checkout-frontend-canary-7d9f8b6c5d-x2k4q" // 71 bytes
	for _, tt := range []struct {
		kind         string
		count, bytes int64
		want         []int64 // the limits that are near
	}{
		{result.Ztunnel, 30_000, 10 << 20, nil},
		{result.Ztunnel, 40_000, 10 << 20, []int64{4 << 20}}, // Istio's upgrade notes name this number of workloads
		{result.Ztunnel, 1, 170 << 20, []int64{200 << 20}},
		{result.Sidecar, 1, 170 << 20, nil},
		{result.Sidecar, 1, 1700 << 20, []int64{1<<31 - 1}},
	} {
		a := &result.Audit{Proxies: []result.Proxy{{}}, Groups: []result.Group{{Kind: tt.kind, Proxies: 1}}, Scopes: []result.Scope{{}}}
		a.Scopes[0].Resources.WDS, a.Groups[0].Bytes.WDS = slices.Repeat([]*result.Resource{{Name: uid}}, int(tt.count)), tt.bytes
		var got []int64
		for _, m := range cost.NewLedger(nil, nil).Costs(a, &audit.Mesh{}).LargeMessages {
			got = append(got, m.Limit)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

func TestSharedTransfersEqualSeparateOnes(t *testing.T) {
	meshtest.ShareShortLists(t)
	t.Cleanup(func() { edits.NoShortcuts = false })
	for seed := range meshtest.Seeds(12, 100) {
		snap := meshtest.Load(t, meshtest.Teams(seed, 1)...)[0]
		edits.NoShortcuts = true
		separate := predict(t, snap, true).Costs
		edits.NoShortcuts = false
		if diff := cmp.Diff(separate, predict(t, snap, true).Costs); diff != "" {
			t.Errorf("seed %d (-separate +shared):\n%s", seed, diff)
		}
	}
}
