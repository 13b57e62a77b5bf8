package capacity_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// scalableMesh returns the same workloads for a seed, with a multiple of its nodes and replicas.
// The seeds take turns with sidecars, Sidecar resources, ambient mode, and shared headless listeners with DNS proxying.
func scalableMesh(seed uint64, times int) string {
	rng := rand.New(rand.NewPCG(seed, 3)) //nolint:gosec // tests must be repeatable
	text := meshtest.Namespaces("shop", "data")
	switch seed % 4 {
	case 1:
		text += meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]")
	case 2:
		ztunnel := daemonSet("istio-system/ztunnel", "name: istio-proxy, image: 'docker.io/istio/ztunnel:1.32.0', args: [proxy, ztunnel]")
		text = meshtest.Namespace("shop", meshtest.Ambient) + meshtest.Namespace("data", meshtest.Ambient) + ztunnel
	case 3:
		text += meshtest.MeshConfig(`defaultConfig: {proxyMetadata: {ISTIO_META_DNS_CAPTURE: "true"}}`)
	}
	for i := range times * (20 + rng.IntN(20)) {
		text += fmt.Sprintf("---\napiVersion: v1\nkind: Node\nmetadata: {name: node-%d}\n", i)
	}
	service := func(namespace, app, clusterIP string) string {
		ports := "{name: tcp-a, port: 7000}, {name: b, port: 7001}, {name: tcp-c, port: 7002}, {name: http, port: 80}"
		return meshtest.Object("Service", namespace+"/"+app, clusterIP, "selector: {app: "+app+"}", "ports: ["+ports+"]")
	}
	text += daemonSet("data/exporter", "name: app, image: app") + service("data", "exporter", "clusterIP: None")
	for i := range 3 + rng.IntN(3) {
		namespace, app := []string{"shop", "data"}[i%2], fmt.Sprint("app", i)
		w := meshtest.Workload{Name: namespace + "/" + app, Replicas: times * (10 + rng.IntN(30)), Stateful: rng.IntN(2) == 0}
		if seed%4 == 2 {
			w.Replicas *= 10 // pods without a sidecar cost less
		}
		clusterIP := ""
		if w.Stateful {
			clusterIP = "clusterIP: None"
		}
		text += w.String() + service(namespace, app, clusterIP)
	}
	return text
}

func daemonSet(name, container string) string {
	_, app, _ := strings.Cut(name, "/")
	text := meshtest.Object("Deployment", name, "selector: {matchLabels: {app: "+app+"}}",
		"template: {metadata: {labels: {app: "+app+"}}, spec: {containers: [{"+container+"}]}}")
	return strings.Replace(text, "kind: Deployment", "kind: DaemonSet", 1)
}

func estimateScaled(t *testing.T, seed uint64, times int, scenario string) result.Istiod {
	t.Helper()
	snap := meshtest.Load(t, scalableMesh(seed, times))[0]
	snap.Overrides.Env = map[string]string{
		"PILOT_ENABLE_AMBIENT": fmt.Sprint(seed%4 == 2), "PILOT_ENABLE_HEADLESS_FILTER_CHAIN_LISTENER": fmt.Sprint(seed%4 == 3),
	}
	whatIf, err := capacity.ParseWhatIf(scenario)
	if err == nil {
		whatIf, err = whatIf.For(snap)
	}
	if err != nil {
		t.Fatal(err)
	}
	a, err := audit.Run(snap, audit.Options{Brief: true, Sizes: true})
	if err != nil {
		t.Fatal(err)
	}
	return capacity.Estimate(capacity.Question{Snapshot: snap, Audit: a, WhatIf: whatIf}).Istiods[0]
}

func TestWhatIfNodesEqualsTheLargerMesh(t *testing.T) {
	for seed := range meshtest.Seeds(8, 40) {
		planned, larger := estimateScaled(t, seed, 1, "nodes=x3"), estimateScaled(t, seed, 3, "")
		if planned.Load.PodBytes == 0 || larger.Load.Connections != 3*planned.Load.Connections {
			t.Fatalf("seed %d: the mesh does not triple: %+v and %+v", seed, planned.Load, larger.Load)
		}
		for i, want := range larger.Cases {
			got := planned.Cases[len(larger.Cases)+i]
			if math.Abs(float64(got.Peak-want.Peak)) > 0.1*float64(want.Peak) {
				t.Errorf("seed %d, %s: %d MiB, want %d MiB", seed, want.Name, got.Peak>>20, want.Peak>>20)
			}
		}
	}
}

// At the number of endpoints that the report names, a scenario with that number has reached 85%.
func TestEndpointLimitAgreesWithWhatIf(t *testing.T) {
	limit := estimateScaled(t, 0, 1, "").Reach.Endpoints85
	c := estimateScaled(t, 0, 1, fmt.Sprint("endpoints=", limit)).Cases[3]
	if share := float64(c.Peak) / float64(c.Memory); math.Abs(share-0.85) > 0.01 {
		t.Errorf("the peak is %.2f of the memory", share)
	}
}
