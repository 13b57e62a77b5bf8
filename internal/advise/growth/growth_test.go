package growth

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func since(t *testing.T, earlier, current *snapshot.Snapshot) *Report {
	t.Helper()
	r, err := Since(&input.Mesh{Snapshot: earlier}, &input.Mesh{Snapshot: current}, audit.Selection{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func totalBytes(t *testing.T, snap *snapshot.Snapshot) int64 {
	t.Helper()
	computed, err := audit.Compute(snap, audit.Options{Brief: true})
	if err != nil {
		t.Fatal(err)
	}
	return computed.Audit.Mesh.Totals.Bytes
}

func randomMesh(seed uint64) *meshtest.Random {
	if seed%3 == 0 {
		return meshtest.NewRandomAmbient(seed)
	}
	return meshtest.NewRandom(seed)
}

func TestPartsAddUp(t *testing.T) {
	for seed := range uint64(12) {
		mesh := randomMesh(seed)
		batch := func(replicas uint64) string {
			return meshtest.Namespaces("batch") + meshtest.Workload{Name: "batch/worker", Replicas: int(replicas)}.String()
		}
		sides := meshtest.Load(t, mesh.String()+batch(3), mesh.Edit().Edit().String()+batch(seed))
		r := since(t, sides[0], sides[1])
		if want := totalBytes(t, sides[1]); r.Bytes.After != want {
			t.Errorf("seed %d: the current size is %d, but scope reports %d", seed, r.Bytes.After, want)
		}
		sums := map[string]int64{"reasons": r.FromProxyCount + r.FromProxySize, "resources": r.Shared.Delta(), "namespaces": 0, "workloads": 0}
		for _, resource := range r.Resources {
			sums["resources"] += resource.Bytes.Delta()
		}
		for _, n := range r.Namespaces {
			sums["namespaces"] += n.Bytes.Delta()
		}
		for _, w := range r.Workloads {
			sums["workloads"] += w.FromProxyCount + w.FromProxySize
		}
		for part, sum := range sums {
			if sum != r.Bytes.Delta() {
				t.Errorf("seed %d: the %s add up to %d, want %d", seed, part, sum, r.Bytes.Delta())
			}
		}
	}
}

func TestReplacingEveryPodIsNoGrowth(t *testing.T) {
	for seed := range uint64(12) {
		text, random := randomMesh(seed).String(), rand.New(rand.NewPCG(seed, 0))
		sides := meshtest.Load(t, text, text)
		pods := map[objectName]*snapshot.Pod{}
		for i := range sides[1].Pods {
			pod := &sides[1].Pods[i]
			pods[nameOf(&pod.Meta)] = pod
			if pod.Owner.Kind != "StatefulSet" {
				pod.Name += fmt.Sprint("x", random.IntN(1000))
			}
			pod.IPs = []string{fmt.Sprintf("172.200.%d.%d", random.IntN(256), 100+i)}
			pod.Ready = random.IntN(5) > 0
		}
		for _, slice := range sides[1].Slices {
			for i := range slice.Endpoints {
				e := &slice.Endpoints[i]
				pod := pods[objectName{slice.Namespace, e.TargetName}]
				e.TargetName, e.Addresses, e.Ready, e.Serving = pod.Name, pod.IPs, &pod.Ready, &pod.Ready
			}
		}
		if totalBytes(t, sides[0]) == totalBytes(t, sides[1]) {
			t.Fatalf("seed %d: the restart does not change the size, so the test shows nothing", seed)
		}
		r := since(t, sides[0], sides[1])
		if r.Bytes.Delta() != 0 || r.ProxyMemory.Delta() != 0 || len(r.Resources)+len(r.Workloads)+len(r.Namespaces) > 0 {
			t.Errorf("seed %d: bytes %v, resources %v, workloads %v", seed, r.Bytes, r.Resources, r.Workloads)
		}
	}
}

func TestMoreProxiesOrLargerProxies(t *testing.T) {
	workers := func(n int) string {
		return meshtest.Namespaces("shop", "data") + meshtest.Workload{Name: "shop/worker", Replicas: n}.String()
	}
	database := meshtest.Object("Service", "data/db", "ports: [{name: tcp, port: 5432}]")
	sidecar := meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]")
	sides := meshtest.Load(t, workers(2), workers(5)+database, workers(5)+database+sidecar)
	small, large := totalBytes(t, sides[0])/2, totalBytes(t, sides[1])/5

	r := since(t, sides[0], sides[1])
	if r.FromProxyCount != 3*small || r.FromProxySize != 5*(large-small) {
		t.Errorf("%+v, want 3 more proxies of %d bytes, and 5 that grow to %d", r.Received, small, large)
	}
	if r.Resources[0].Object.Name != "db" || r.Resources[0].Proxies != (Change{0, 5}) || r.Istiods[0].PeakMemory.Delta() <= 0 {
		t.Errorf("resources %+v, istiod %+v", r.Resources, r.Istiods)
	}
	r = since(t, sides[1], sides[2])
	if r.FromProxyCount != 0 || r.FromProxySize != totalBytes(t, sides[2])-5*large || r.ScopedSidecars != (Change{0, 5}) {
		t.Errorf("after the Sidecar: %+v", r)
	}
}

func TestReusedAddressStaysDistinct(t *testing.T) {
	m := addressMap{map[string]string{}, map[string]string{}}
	m.pair([]string{"10.0.0.1", "10.0.0.2", "None"}, []string{"10.0.0.2", "10.0.0.3", "10.96.0.1"})
	got := m.applyAll([]string{"10.0.0.1", "10.0.0.2", "10.0.0.3", "None"})
	if want := []string{"10.0.0.2", "10.0.0.3", "10.0.0.1", "None"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
