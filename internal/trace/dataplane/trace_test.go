package dataplane_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var object = meshtest.Object

// shop is a mesh in which every request of TestHops works.
var shop = meshtest.Namespaces("shop", "edge") +
	meshtest.Workload{Name: "shop/web", Annotations: "client: default"}.String() +
	meshtest.Workload{Name: "shop/job", Labels: meshtest.NoSidecar}.String() +
	meshtest.Workload{Name: "shop/cart", Labels: "tier: api", Annotations: "server: default", Ports: "{containerPort: 8080}"}.String() +
	meshtest.Workload{Name: "shop/db", Stateful: true, Replicas: 2}.String() +
	object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80, targetPort: 8080}]") +
	object("Service", "shop/db", "clusterIP: None", "selector: {app: db}", "ports: [{name: tcp, port: 5432}]") +
	object("Service", "shop/basket", "type: ExternalName", "externalName: cart.shop.svc.cluster.local") +
	meshtest.GatewayWorkload("edge/ingress") +
	object("Service", "edge/ingress", "selector: {app: ingress}", "ports: [{name: http2, port: 80, targetPort: 8000}]") +
	object("Gateway", "shop/public", "selector: {app: ingress}", "servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]") +
	object("VirtualService", "shop/public", "hosts: [shop.example.com]", "gateways: [public]",
		"http: [{route: [{destination: {host: cart}}]}]")

func request(client string, scheme dataplane.Scheme, host string, port int) dataplane.Request {
	source := dataplane.Source{Namespace: "shop", Workload: client}
	if client == "ingress" {
		source = dataplane.Source{Namespace: "edge", Workload: client, External: true}
	}
	return dataplane.Request{Source: source, Scheme: scheme, Host: host, Port: port}
}

func observe(t *testing.T, snap *snapshot.Snapshot, r dataplane.Request) (dataplane.Outcome, uint64) {
	t.Helper()
	network := dataplane.New(mesh.New(snap))
	paths, err := network.Trace(r)
	if err != nil {
		t.Fatal(err)
	}
	fingerprint, err := network.Fingerprint(r)
	if err != nil {
		t.Fatal(err)
	}
	return dataplane.Worst(paths).Outcome, fingerprint.Digest
}

// TestHops makes an edit that one hop reacts to. Both the outcome and the fingerprint must change,
// so the test also fails if a hop is missing from the fingerprint.
func TestHops(t *testing.T) {
	const capture = "traffic.sidecar.istio.io/"
	edit := func(old, replacement string) string { return strings.Replace(shop, old, replacement, 1) }
	web, job := request("web", dataplane.HTTP, "cart", 80), request("job", dataplane.HTTP, "cart.shop", 80)
	db, public := request("web", dataplane.TCP, "db-1.db", 5432), request("ingress", dataplane.HTTP, "shop.example.com", 80)
	alias, external := request("job", dataplane.HTTP, "basket", 80), request("web", dataplane.TLS, "api.example.org", 443)
	for name, c := range map[string]struct {
		request dataplane.Request
		mesh    string
		reason  dataplane.Reason
		status  int
	}{
		"DNS: removed replica": {db, edit("replicas: 2", "replicas: 1"), dataplane.NoSuchHost, 0},
		"DNS: dangling alias":  {alias, edit("externalName: cart", "externalName: gone"), dataplane.NoSuchHost, 0},
		"DNS: alias cycle":     {alias, edit("externalName: cart", "externalName: basket"), dataplane.NoSuchHost, 0},
		"DNS: other namespace": {alias, edit("externalName: cart.shop", "externalName: cart.far"), dataplane.ServiceNotInInput, 0},
		"DNS: ignores exportTo": {
			db, edit("name: db}\nspec: {clusterIP", "name: db, annotations: {networking.istio.io/exportTo: '~'}}\nspec: {clusterIP"),
			dataplane.Passthrough, 0,
		},
		"ingress: moved port": {public, edit("http2, port: 80", "http2, port: 81"), dataplane.NotExposed, 0},
		"ingress: Service hidden from istiod": {
			public, shop + meshtest.MeshConfig("discoverySelectors: [{matchLabels: {kubernetes.io/metadata.name: shop}}]"), dataplane.NoListener, 0,
		},
		"outbound capture": {web, edit("client: default", capture+"excludeOutboundPorts: '80'"), dataplane.NotCaptured, 0},
		"inbound capture":  {web, edit("server: default", capture+"excludeInboundPorts: '8080'"), dataplane.MTLSToExcludedPort, 503},
		"kube-proxy: port": {job, edit("http, port: 80", "http, port: 81"), dataplane.NoServicePort, 0},
		"kube-proxy: pods": {job, edit("selector: {app: cart}", "selector: {app: none}"), dataplane.NoEndpoints, 0},
		"NetworkPolicy":    {job, shop + object("NetworkPolicy", "shop/deny", "podSelector: {}"), dataplane.BlockedByNetworkPolicy, 0},
		"client sidecar": {
			external, shop + object("ServiceEntry", "shop/sql", "hosts: [sql.example.com]", "resolution: DNS",
				"ports: [{name: tcp, number: 443, protocol: TCP}]"), dataplane.CapturedByOtherHost, 0,
		},
		"client sidecar: unrelated TCP route": {
			external, shop + object("ServiceEntry", "shop/sql", "hosts: [sql.example.com]", "resolution: DNS",
				"ports: [{name: tcp, number: 443, protocol: TCP}]") +
				object("VirtualService", "shop/other", "hosts: ['*.com', '*.org']", "tcp: [{match: [{port: 9}], route: [{destination: {host: db}}]}]"),
			dataplane.CapturedByOtherHost, 0,
		},
		"gateway: loop":          {public, edit("{host: cart}", "{host: ingress.edge.svc.cluster.local}"), dataplane.RoutingLoop, 431},
		"server sidecar: policy": {public, shop + object("AuthorizationPolicy", "shop/deny"), dataplane.DeniedByPolicy, 403},
		"server sidecar: mTLS":   {job, shop + object("PeerAuthentication", "shop/all", "mtls: {mode: STRICT}"), dataplane.NoFilterChain, 0},
		"container: port":        {web, edit("containerPort: 8080", "containerPort: 9090"), dataplane.UndeclaredPort, 0},
		"container: headless":    {db, edit("port: 5432", "port: 5432, targetPort: 5433"), dataplane.HeadlessTargetPort, 0},
	} {
		t.Run(name, func(t *testing.T) {
			snapshots := meshtest.Load(t, shop, c.mesh)
			before, oldDigest := observe(t, snapshots[0], c.request)
			after, newDigest := observe(t, snapshots[1], c.request)
			if !before.Succeeded() || before.Reason == c.reason {
				t.Errorf("before the edit: %+v", before)
			}
			if after.Reason != c.reason || after.Status != c.status {
				t.Errorf("got %+v, want %s with status %d", after, c.reason, c.status)
			}
			if oldDigest == newDigest {
				t.Error("the fingerprint did not change")
			}
		})
	}
}

func TestFingerprintIgnoresOtherDestinations(t *testing.T) {
	snapshots := meshtest.Load(t, shop, shop+object("AuthorizationPolicy", "shop/db", "selector: {matchLabels: {app: db}}"))
	_, before := observe(t, snapshots[0], request("web", dataplane.HTTP, "cart", 80))
	if _, after := observe(t, snapshots[1], request("web", dataplane.HTTP, "cart", 80)); before != after {
		t.Error("a policy for db changes the fingerprint for cart")
	}
}

func TestUnknownClient(t *testing.T) {
	network := dataplane.New(mesh.New(meshtest.Load(t, shop)[0]))
	if _, err := network.Trace(request("nobody", dataplane.HTTP, "cart", 80)); !errors.Is(err, dataplane.ErrNoSource) {
		t.Errorf("got %v, want ErrNoSource", err)
	}
}
