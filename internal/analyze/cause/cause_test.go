package cause_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// Each row of these tables adds one fault to a working mesh. The expected cause is the field with that fault.

const (
	cartHost    = "cart.shop.svc.cluster.local"
	cartCluster = "outbound|80||" + cartHost
	v1Cluster   = "outbound|80|v1|" + cartHost
	toCart      = "http: [{route: [{destination: {host: " + cartHost + ", port: {number: 80}}}]}]"
	httpServer  = "servers: [{hosts: [shop.example], port: {name: http, number: 80, protocol: HTTP}}]"
	// inWest separates the manifests of the local cluster from those of the remote cluster west.
	inWest = "# cluster west\n"
)

var (
	object = meshtest.Object

	cartPods    = meshtest.Workload{Name: "shop/cart"}.String()
	cartService = object("Service", "shop/cart", "selector: {app: cart}, ports: [{name: http, port: 80, targetPort: 8080}]")
	shop        = meshtest.Namespaces("shop", "front", "edge") + cartPods + cartService + meshtest.Workload{Name: "front/web"}.String() +
		meshtest.GatewayWorkload("edge/ingress") + object("Service", "edge/ingress", "selector: {app: ingress}, ports: [{name: http, port: 80}]")
	gateway = object("Gateway", "edge/public", "selector: {app: ingress}", httpServer)

	ambientShop = strings.Replace(shop, "istio-injection: enabled", meshtest.Ambient, 2)
	privateCart = shopWith(cartService, meshtest.Annotated(cartService, "networking.istio.io/exportTo: ."))
	unreadShop  = shop + meshtest.MeshConfig("discoverySelectors: [{matchLabels: {mesh: a}}, "+
		"{matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [front]}]}]")
)

func shopWith(old, replacement string) string { return strings.Replace(shop, old, replacement, 1) }

func cartRule(spec string) string {
	return object("DestinationRule", "shop/cart", "host: "+cartHost, spec)
}

func gatewayAPI(kind, name string, spec ...string) string {
	return strings.Replace(object(kind, name, spec...), "networking.istio.io", "gateway.networking.k8s.io", 1)
}

type fixture struct {
	*cause.Finder
	t    *testing.T
	mesh *mesh.Mesh
	ways *follow.Follower
}

func open(t *testing.T, manifests string, env map[string]string) fixture {
	t.Helper()
	clusters := meshtest.Load(t, strings.Split(manifests, inWest)...)
	snap := clusters[0]
	snap.Overrides.Env = env
	if len(clusters) > 1 {
		clusters[1].MarkRemote("west")
		snap = snap.WithCluster("west", clusters[1])
	}
	m := mesh.New(snap)
	ways := follow.New(m)
	return fixture{cause.New(m, ways), t, m, ways}
}

func (f fixture) proxy(workload string) *mesh.Proxy {
	for _, pod := range f.mesh.Snapshot.Pods {
		if strings.HasPrefix(pod.Name, workload+"-") {
			return f.mesh.FindPod(pod.Namespace, pod.Name)
		}
	}
	f.t.Fatalf("no pod of %s", workload)
	return nil
}

// row lists the expected causes in order, separated by "; ". Each has the form "Kind name field", and optionally ": part of the text".
type row struct{ name, manifests, want string }

func locate(ref result.Ref, field string) string {
	kind, _, _ := strings.Cut(ref.Kind, ".")
	return strings.TrimSpace(kind + " " + ref.Name + " " + field)
}

func checkCauses(t *testing.T, find func(fixture) []result.Cause, rows []row) {
	t.Helper()
	for _, r := range rows {
		t.Run(r.name, func(t *testing.T) { compareCauses(t, find(open(t, r.manifests, nil)), r.want) })
	}
}

func compareCauses(t *testing.T, got []result.Cause, want string) {
	t.Helper()
	matches := func(c result.Cause, expected string) bool {
		place, text, _ := strings.Cut(expected, ": ")
		return locate(c.Object, c.Field) == strings.TrimSpace(place) && strings.Contains(c.Text, text)
	}
	if !slices.EqualFunc(got, strings.FieldsFunc(want, func(r rune) bool { return r == ';' }), matches) {
		t.Errorf("got %v, want %q", got, want)
	}
}
