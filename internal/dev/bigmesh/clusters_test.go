package bigmesh_test

import (
	"fmt"
	"net/netip"
	"runtime"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kuberuntime "k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const fleetSize = 10

// BenchmarkClusters compares one cluster of 100,000 proxies with ten clusters of 10,000 under one control plane.
// It reports the CPU time of the prediction and the live heap after it, including the snapshot, and their ratios to "one".
func BenchmarkClusters(b *testing.B) {
	whole := bigmesh.Shape{
		Namespaces: 500, Services: 5000, Endpoints: 100_000, Proxies: 100_000,
		Rules: 500, VirtualServices: 500, External: 100, Sidecars: 500, Imports: 3,
	}
	var baseCPU, baseHeap float64
	for _, layout := range []struct {
		name  string
		build func(bigmesh.Shape) *snapshot.Snapshot
	}{{"one", snapshotOf}, {"partitioned", partitioned}, {"replicated", replicated}} {
		b.Run(layout.name, func(b *testing.B) {
			snap := layout.build(whole)
			runtime.GC()
			b.ReportAllocs()
			var computed *audit.Computation
			start := cpu(b)
			for b.Loop() {
				var err error
				if computed, err = audit.Compute(snap, audit.Options{Brief: true}); err != nil {
					b.Fatal(err)
				}
			}
			seconds := (cpu(b) - start).Seconds() / float64(b.N)
			var memory runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&memory)
			if m := computed.Audit.Mesh; m.Proxies != whole.Proxies || len(m.ControlPlanes) != 1 {
				b.Fatalf("%d proxies and %d control planes", m.Proxies, len(m.ControlPlanes))
			}
			runtime.KeepAlive(computed)
			heap := float64(memory.HeapAlloc) / 1e6
			b.ReportMetric(seconds, "cpu-s/op")
			b.ReportMetric(heap, "heap-MB")
			if layout.name == "one" {
				baseCPU, baseHeap = seconds, heap
			} else if baseCPU > 0 {
				b.ReportMetric(seconds/baseCPU, "cpu-ratio")
				b.ReportMetric(heap/baseHeap, "heap-ratio")
			}
		})
	}
}

// Brief runs share inbound resources between clusters. Full runs build them for each cluster.
func TestReplicatedClustersShareOnlyEqualSizes(t *testing.T) {
	snap := replicated(bigmesh.Shape{
		Namespaces: 3, Services: 12, Endpoints: 240, Proxies: 240, Rules: 3, Policies: 3, Sidecars: 2, Imports: 1,
	})
	brief, err := audit.Run(snap, audit.Options{Brief: true})
	if err != nil {
		t.Fatal(err)
	}
	full, err := audit.Run(snap, audit.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if len(full.Proxies) != 240 || len(brief.Proxies) != 240 {
		t.Fatalf("%d and %d proxies, want 240", len(full.Proxies), len(brief.Proxies))
	}
	for i, p := range full.Proxies {
		if got, want := brief.GroupByID(brief.Proxies[i].Group), full.GroupByID(p.Group); got.Bytes != want.Bytes || got.Counts != want.Counts {
			t.Errorf("%s@%s: %+v, want %+v", p.Name, p.Cluster, got.Bytes, want.Bytes)
		}
	}
}

// partitioned runs each namespace's pods and Services in one of the clusters.
func partitioned(s bigmesh.Shape) *snapshot.Snapshot {
	f := newFleet()
	for o := range s.Objects() {
		namespace := o.(metav1.Object).GetNamespace()
		home, _ := strconv.Atoi(namespace[strings.LastIndex(namespace, "-")+1:]) // 0 for istio-system
		for i := range f {
			if i == home%fleetSize || !isWorkload(o) {
				f.add(i, o)
			}
		}
	}
	return f.build()
}

// replicated defines every Service in every cluster, with a tenth of its pods and another address.
func replicated(s bigmesh.Shape) *snapshot.Snapshot {
	s.Endpoints, s.Proxies = s.Endpoints/fleetSize, s.Proxies/fleetSize
	f := newFleet()
	for i := range f {
		move := func(address *string) {
			bytes := netip.MustParseAddr(*address).As4()
			bytes[1] += byte(i)
			*address = netip.AddrFrom4(bytes).String()
		}
		for o := range s.Objects() {
			switch o := o.(type) {
			case *corev1.Pod:
				move(&o.Status.PodIP)
				move(&o.Status.PodIPs[0].IP)
			case *corev1.Service:
				move(&o.Spec.ClusterIP)
				o.Spec.ClusterIPs = []string{o.Spec.ClusterIP}
			case *discoveryv1.EndpointSlice:
				for j := range o.Endpoints {
					move(&o.Endpoints[j].Addresses[0])
				}
			}
			f.add(i, o)
		}
	}
	return f.build()
}

// fleet builds the clusters of a mesh. The first cluster has istiod and the Istio configuration.
type fleet []*snapshot.Builder

func newFleet() fleet {
	f := make(fleet, fleetSize)
	for i := range f {
		f[i] = snapshot.NewBuilder()
	}
	return f
}

// remoteName returns IDs of three different lengths, because the length changes the size of listeners.
func remoteName(i int) string {
	return fmt.Sprintf("%s-%d", []string{"us-east", "ap-south", "eu-central"}[i%3], i)
}

func isWorkload(o kuberuntime.Object) bool {
	namespace := o.(metav1.Object).GetNamespace()
	return namespace != "" && namespace != "istio-system" && !strings.HasSuffix(o.GetObjectKind().GroupVersionKind().Group, "istio.io")
}

func (f fleet) add(i int, o kuberuntime.Object) {
	if i > 0 && !isWorkload(o) && o.(metav1.Object).GetNamespace() != "" {
		return
	}
	if pod, ok := o.(*corev1.Pod); ok && i > 0 {
		env := pod.Spec.Containers[len(pod.Spec.Containers)-1].Env
		for j := range env {
			if env[j].Name == "ISTIO_META_CLUSTER_ID" {
				env[j].Value = remoteName(i)
			}
		}
	}
	f[i].Add(o, result.Source{})
}

func (f fleet) build() *snapshot.Snapshot {
	snap := f[0].Build()
	for i := 1; i < len(f); i++ {
		remote := f[i].Build()
		remote.MarkRemote(remoteName(i))
		snap = snap.WithCluster(remoteName(i), remote)
	}
	return snap
}
