package mesh_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const cartHost = "cart.shop.svc.cluster.local"

// primaryIn is an istiod with a cluster ID and further arguments.
func primaryIn(id, args string) string {
	return fmt.Sprintf(`
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system, labels: {app: istiod}}
spec:
  template:
    spec:
      containers:
      - {name: discovery, image: "istio/pilot:1.31.0", args: [discovery, %s], env: [{name: CLUSTER_ID, value: %s}]}
`, args, id)
}

// cartIn is a Service at 10.96.0.N with one pod at 10.0.0.N, whose proxy reports a cluster ID.
func cartIn(id string, n, port int) string {
	return fmt.Sprintf(`
---
apiVersion: v1
kind: Service
metadata: {name: cart, namespace: shop}
spec: {clusterIP: 10.96.0.%[2]d, selector: {app: cart}, ports: [{name: http, port: %[3]d}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: cart, namespace: shop, labels: {kubernetes.io/service-name: cart}}
addressType: IPv4
ports: [{name: http, port: %[3]d}]
endpoints: [{addresses: [10.0.0.%[2]d], targetRef: {kind: Pod, namespace: shop, name: cart-0}}]
---
apiVersion: v1
kind: Pod
metadata: {name: cart-0, namespace: shop, labels: {app: cart}}
spec:
  serviceAccountName: cart
  containers: [{name: istio-proxy, image: "istio/proxyv2:1.31.0", args: [proxy], env: [{name: ISTIO_META_CLUSTER_ID, value: %[1]s}]}]
status: {phase: Running, podIP: 10.0.0.%[2]d, conditions: [{type: Ready, status: "True"}]}
`, id, n, port)
}

func readClusters(t *testing.T, local string, remotes map[string]string) *snapshot.Snapshot {
	t.Helper()
	snap := read(t, local)
	for name, text := range remotes {
		remote := read(t, text)
		remote.MarkRemote(name)
		snap = snap.WithCluster(name, remote)
	}
	return snap
}

func TestPrimariesServeClusters(t *testing.T) {
	m := mesh.New(readClusters(t, primaryIn("east", "--clusterAliases=old=north")+cartIn("east", 1, 80), map[string]string{
		"north": cartIn("old", 2, 81), "west": primaryIn("west", "") + cartIn("west", 3, 82),
	}))
	var got []string
	for _, view := range m.Views {
		cart := view.Service(cartHost, "shop")
		for _, p := range view.Proxies {
			got = append(got, fmt.Sprintf("%s by %s: outbound %s:%d, inbound %d, %d of %d endpoints", p.ClusterName(), view.Cluster,
				cart.AddressFor(p), cart.Ports[0].Number, p.Targets[0].TargetPort,
				len(view.In(p.Cluster).Endpoints.Of(cartHost, "shop")), len(view.Endpoints.Of(cartHost, "shop"))))
		}
	}
	want := []string{
		"east by east: outbound 10.96.0.1:80, inbound 80, 1 of 3 endpoints",
		"north by east: outbound 10.96.0.2:80, inbound 81, 1 of 3 endpoints",
		"west by west: outbound 10.96.0.3:82, inbound 82, 1 of 3 endpoints",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestLocalClusterWithoutIstiod(t *testing.T) {
	const namespace = "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}"
	m := mesh.New(readClusters(t, "---\n"+namespace+cartIn("east", 1, 80), map[string]string{"west": primaryIn("west", "")}))
	if len(m.Views) != 1 || m.Views[0].Cluster != "west" || len(m.Views[0].Proxies) != 1 || m.Views[0].Proxies[0].ClusterName() != "east" {
		t.Errorf("west's istiod alone should serve east's proxy; got %d views, the first in %s", len(m.Views), m.Views[0].Cluster)
	}
}

func TestRemoteTrustDomain(t *testing.T) {
	const config = `
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: istio, namespace: istio-system}, data: {mesh: "trustDomain: west.example"}}`
	for version, domain := range map[string]string{"1.28.0": "cluster.local", "1.29.0": "west.example"} {
		snap := readClusters(t, primaryIn("east", ""), map[string]string{"west": cartIn("west", 1, 80) + config})
		snap.Overrides.IstioVersion = version
		got := mesh.New(snap).Views[0].Endpoints.Of(cartHost, "shop")[0].Identity
		if want := "spiffe://" + domain + "/ns/shop/sa/cart"; got != want {
			t.Errorf("Istio %s: identity %s, want %s", version, got, want)
		}
	}
}

func TestClusterGaps(t *testing.T) {
	const selector = `
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: all, namespace: shop}
spec: {hosts: [cart.example], resolution: STATIC, ports: [{name: http, number: 80}], workloadSelector: {labels: {app: cart}}}`
	const export = `
---
{apiVersion: multicluster.x-k8s.io/v1alpha1, kind: ServiceExport, metadata: {name: cart, namespace: shop}}`
	reports := func(local, west, text string) bool {
		m := mesh.New(readClusters(t, primaryIn("east", "")+local, map[string]string{"north": cartIn("north", 1, 80), "west": west}))
		return slices.ContainsFunc(m.Gaps, func(g result.Gap) bool { return strings.Contains(g.Text, text) })
	}
	for _, c := range []struct{ local, west, text string }{
		{"", cartIn("west", 2, 81), "differ between clusters north and west"},
		{"", cartIn("other", 2, 80), "ISTIO_META_CLUSTER_ID other"},
		{"", primaryIn("other", ""), "has CLUSTER_ID other"},
		{"", export, "ServiceExport"},
		{selector, cartIn("west", 2, 80), "same name in clusters north and west"},
	} {
		if !reports(c.local, c.west, c.text) {
			t.Errorf("no gap contains %q", c.text)
		}
		if reports("", cartIn("west", 2, 80), c.text) {
			t.Errorf("a consistent mesh has a gap that contains %q", c.text)
		}
	}
}

// Unread endpoints of a remote cluster must not look like missing endpoints.
func TestPartlyUnreadRemote(t *testing.T) {
	for kind, want := range map[string]bool{"EndpointSlice": true, "Telemetry": false} {
		snap := readClusters(t, primaryIn("east", "--log")+cartIn("east", 1, 80), map[string]string{"west": cartIn("west", 2, 80)})
		snap.In("west").Gaps = []result.Gap{{Kind: result.Unread, Object: result.Ref{Kind: kind}}}
		view := mesh.New(snap).Views[0]
		if got := view.MayRunElsewhere(view.ServicesByHost(cartHost)[0]); got != want {
			t.Errorf("with unread %ss, MayRunElsewhere = %t, want %t", kind, got, want)
		}
	}
}

// istiod's generator sends both endpoints once it has selected the workloads again (testdata/multicluster, seed 6).
func TestWorkloadEntriesWithOneName(t *testing.T) {
	const selector = `
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: vms, namespace: shop}
spec: {hosts: [vm.example], resolution: STATIC, ports: [{name: http, number: 80}], workloadSelector: {labels: {app: vm}}}`
	const entry = `
---
apiVersion: networking.istio.io/v1
kind: WorkloadEntry
metadata: {name: %s, namespace: shop}
spec: {address: %s, labels: {app: vm}}`
	local := primaryIn("east", "") + selector + fmt.Sprintf(entry, "vm-1", "10.0.0.1")
	want := []string{"10.0.0.1", "10.0.0.2"}
	for _, remoteName := range []string{"vm-1", "vm-2"} {
		m := mesh.New(readClusters(t, local, map[string]string{"west": fmt.Sprintf(entry, remoteName, "10.0.0.2")}))
		var got []string
		for _, endpoint := range m.Views[0].Endpoints.Of("vm.example", "shop") {
			got = append(got, endpoint.Address)
		}
		if !slices.Equal(got, want) {
			t.Errorf("remote entry %s: endpoints %v, want %v", remoteName, got, want)
		}
		reported := slices.ContainsFunc(m.Gaps, func(g result.Gap) bool {
			return strings.Contains(g.Text, "same name in clusters west and east")
		})
		if reported != (remoteName == "vm-1") {
			t.Errorf("remote entry %s: limitation reported: %t", remoteName, reported)
		}
	}
}
