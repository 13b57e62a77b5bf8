package input_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func installation(profile, cluster string) string {
	return "---\n{apiVersion: install.istio.io/v1alpha1, kind: IstioOperator, metadata: {namespace: istio-system, name: istio}, spec: " +
		"{profile: " + profile + ", values: {global: {meshID: mesh, multiCluster: {clusterName: " + cluster + "}}}}}\n"
}

func enterFleet(t *testing.T) {
	t.Helper()
	enterDirectory(t)
	files{
		"fleet/east/mesh.yaml": shop + installation("minimal", "east"), "fleet/west/mesh.yaml": shop + installation("remote", "west"),
		"subset.yaml": meshtest.Object("DestinationRule", "shop/a",
			"host: cart, subsets: [{name: a, labels: {topology.istio.io/cluster: west}}]"),
	}.write(t)
	fleet, err := sidesOf(t, "-f=old --remote=west=new").Options.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	files{"fleet.snap": snapshotFile(t, fleet.Snapshot)}.write(t)
}

func TestRemoteClusters(t *testing.T) {
	enterFleet(t)
	checkSides(t, []row{
		{"--head-remote=west=old", "cart -> cart cart@west", ""},
		{"--base-remote=west=mesh.snap", "cart cart@west -> cart", ""},
		{"--base-remote=west=pay.yaml --head-remote=west=tax.yaml", "cart pay@west -> cart tax@west", ""},
		{"--remote=west=old --delete=svc/shop/cart@west", "cart cart@west -> cart", ""},
		{"--base=fleet/west --head-remote=east=fleet/east", "cart -> cart cart@east", ""},
		{"--head-remote=west=empty.yaml", "cart -> cart", "cannot read this remote cluster"},
		{"--head-remote=north=fleet/west", "cart -> cart cart@north", "--remote west=SOURCE"},
		{"--base=fleet/east --head-remote=west=fleet/east", "cart -> cart cart@west", "same cluster ID"},
		{"--base=fleet.snap -f=pay.yaml --remote=west=old", "cart cart@west -> cart cart@west pay", "cluster west are not detected"},
		{"-f=nested -R --remote=west=nested/shop", "cart cart@west -> cart cart@west", "also read as part of the local cluster"},
		{"-f=subset.yaml --remote=north=fleet/west", "", "refers to that ID"},
		{"--base=fleet/east --head-remote=east=old", "", "same ID as the local cluster"},
		{"--base=fleet.snap -f=fleet/west", "", "belongs to a remote cluster"},
		{"--head-remote=west=fleet.snap", "", "snapshot of several clusters"},
		{"--remote=west=new --delete=svc/shop/pay", "", "append @CLUSTER"},
		{"--delete=svc/shop/cart@west", "", "no cluster west"},
		{"-f=fleet -R", "", "--remote west=fleet/west"},
	})
}

func cartAddress(snap *snapshot.Snapshot) string {
	return snapshot.Find(snap.Services, snapshot.Key{Kind: "Service", Namespace: "shop", Name: "cart"}).Spec.ClusterIP
}

func TestManifestsKeepStoredAddresses(t *testing.T) {
	enterFleet(t)
	const address = "10.96.7.7"
	fixed := strings.Replace(shop, "selector: {app: cart}", "clusterIP: "+address+", selector: {app: cart}", 1)
	files{"fixed.snap": snapshotFile(t, meshtest.Load(t, fixed)[0])}.write(t)
	_, head := readSides(t, sidesOf(t, "--base=fixed.snap --head=new --base-remote=west=fixed.snap --head-remote=west=new"))
	for cluster, snap := range head.Snapshot.Clusters() {
		if got := cartAddress(snap); got != address {
			t.Errorf("cluster %q: got %s, want %s", cluster, got, address)
		}
	}
}

func TestSynthesizedRemoteAddresses(t *testing.T) {
	enterDirectory(t)
	balancer := func(name, label string) string {
		return meshtest.Labeled(meshtest.Object("Service", name, "type: LoadBalancer, ports: [{port: 15443}]"), label)
	}
	files{"west.yaml": shop + balancer("edge/eastwest", "topology.istio.io/network: west") + balancer("edge/public", "")}.write(t)
	_, head := readSides(t, sidesOf(t, "--base=old --head-remote=west=west.yaml"))
	local, west := head.Snapshot, head.Snapshot.In("west")
	if cartAddress(local) == cartAddress(west) || local.Pods[0].IPs[0] == west.Pods[0].IPs[0] {
		t.Errorf("the clusters share Service address %s or pod address %s", cartAddress(west), west.Pods[0].IPs)
	}
	if len(west.Balancers["edge/eastwest"]) != 1 || len(west.Balancers["edge/public"]) != 0 {
		t.Errorf("got load balancer addresses %v, want one for the east-west gateway only", west.Balancers)
	}
	for _, gap := range west.Gaps {
		if gap.Object.Cluster != "west" && !strings.HasPrefix(gap.Text, "cluster west: ") {
			t.Errorf("the gap does not name its cluster: %+v", gap)
		}
	}
}
