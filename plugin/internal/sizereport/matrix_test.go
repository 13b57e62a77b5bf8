package sizereport

import (
	"maps"
	"testing"

	networking "istio.io/api/networking/v1alpha3"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func compute(t *testing.T, o audit.Options) *audit.Computation {
	t.Helper()
	shape := bigmesh.Shape{
		Namespaces: 70, Services: 140, Endpoints: 140, Proxies: 140, Headless: 2, HeadlessPods: 80, Sidecars: 30, Imports: 2,
	}
	b := snapshot.NewBuilder()
	for obj := range shape.Objects() {
		b.Add(obj, result.Source{})
	}
	c, err := audit.Compute(b.Build(), o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The expected cells come from each proxy's full resource list, which the matrix does not use.
func TestMatrixEqualsResources(t *testing.T) {
	a := compute(t, audit.Options{}).Audit
	x, columns, want, got := axisOf(a), map[string]string{}, map[[2]string]int64{}, map[[2]string]int64{}
	for _, svc := range a.Services {
		columns[svc.Host] = x.label(svc.Namespace)
	}
	for _, g := range a.Groups {
		g.Resources = result.Resources{} // inbound
		resources := a.Resolve(&g)
		for _, xdsType := range result.Types {
			for _, r := range *resources.Of(xdsType) {
				r.Divide(func(host string, bytes int64) {
					want[[2]string{x.label(g.Namespace), columns[host]}] += bytes * int64(g.Proxies)
				})
			}
		}
	}
	m := visibility([]string{""}, compute(t, audit.Options{Brief: true})).Charts[0].Matrix
	for _, c := range m.Cells {
		got[[2]string{m.Rows[c.Row], m.Columns[c.Column]}] = c.Bytes
	}
	if !maps.Equal(got, want) || len(m.Columns) != maxNamespaces || m.Columns[maxNamespaces-1] != others {
		t.Errorf("%d cells in columns %q differ from the %d expected cells", len(got), m.Columns, len(want))
	}
}

// A Sidecar that keeps one of two Services on a port does not change what that Service costs.
func TestNarrowingGrowsNoCell(t *testing.T) {
	service := func(namespace, address string) *corev1.Service {
		return &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "api"},
			Spec:       corev1.ServiceSpec{ClusterIP: address, Ports: []corev1.ServicePort{{Name: "http", Port: 80}}},
		}
	}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", Annotations: map[string]string{"sidecar.istio.io/status": "{}"}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "istio-proxy", Args: []string{"proxy", "sidecar"}}}},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning, PodIP: "10.1.0.1"},
	}
	sidecar := &networkingv1.Sidecar{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "default"}}
	sidecar.Spec.Egress = []*networking.IstioEgressListener{{Hosts: []string{"./*"}}}
	var meshes []*audit.Computation
	for _, extra := range [][]runtime.Object{nil, {sidecar}} {
		b := snapshot.NewBuilder()
		for _, obj := range append(extra, service("shop", "10.0.0.1"), service("storage", "10.0.0.2"), pod) {
			b.Add(obj, result.Source{})
		}
		c, err := audit.Compute(b.Build(), audit.Options{Brief: true})
		if err != nil {
			t.Fatal(err)
		}
		meshes = append(meshes, c)
	}
	charts := visibility([]string{"Before", "After"}, meshes...).Charts
	before, after := charts[0].Matrix.Cells, charts[1].Matrix.Cells
	if len(before) != 2 || len(after) != 1 || before[0].Bytes != after[0].Bytes {
		t.Errorf("before: %+v; after: %+v", before, after)
	}
}

func TestTreemapAddsUp(t *testing.T) {
	a := compute(t, audit.Options{Brief: true}).Audit
	var sum int64
	for _, namespace := range services(a).Charts[0].Treemap.Children {
		for _, tile := range namespace.Children {
			sum += tile.Bytes
		}
	}
	if sum != a.Mesh.Totals.Bytes {
		t.Errorf("tiles add up to %d of %d bytes", sum, a.Mesh.Totals.Bytes)
	}
}
