package dataplane_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// The expected values in this file follow ztunnel's source (src/proxy/outbound.rs, src/state.rs) and Istio's
// tests/integration/ambient.

// ambientShop has an ambient client (web), one with a sidecar (old), one outside the mesh (job) and an unused waypoint.
var ambientShop = strings.NewReplacer(
	meshtest.Namespaces("shop"), meshtest.Namespace("shop", meshtest.Ambient, "more: labels"), meshtest.NoSidecar, meshtest.NotAmbient,
).Replace(shop) +
	meshtest.Workload{Name: "shop/old", Labels: "sidecar.istio.io/inject: 'true'"}.String() +
	object("Service", "shop/old", "selector: {app: old}", "ports: [{name: http, port: 8081}]") +
	object("Service", "shop/job", "selector: {app: job}", "ports: [{name: http, port: 8082}]") +
	object("ServiceEntry", "shop/api", "hosts: [api.example.org]", "resolution: DNS", "ports: [{name: http, number: 80, protocol: HTTP}]") +
	meshtest.Waypoint("shop/waypoint", "istio.io/waypoint-for: service")

func replaced(text string, pairs ...string) string {
	return strings.NewReplacer(pairs...).Replace(text)
}

var (
	withWaypoint        = replaced(ambientShop, "more: labels", meshtest.UseWaypoint)
	withIngressWaypoint = replaced(ambientShop, "more: labels", meshtest.UseWaypoint+", istio.io/ingress-use-waypoint: 'true'")
	withPodWaypoint     = replaced(withWaypoint, "waypoint-for: service", "waypoint-for: workload")

	webToCart = request("web", dataplane.HTTP, "cart", 80)
	oldToCart = request("old", dataplane.HTTP, "cart", 80)
	jobToCart = request("job", dataplane.HTTP, "cart", 80)
	webToOld  = request("web", dataplane.HTTP, "old", 8081)
	webToDB   = request("web", dataplane.TCP, "db-1.db", 5432)
	webToAPI  = request("web", dataplane.HTTP, "api.example.org", 80)
	viaEdge   = request("ingress", dataplane.HTTP, "shop.example.com", 80)
)

// TestAmbientConnections checks the connections between pods, and the identity that each tunnel carries.
func TestAmbientConnections(t *testing.T) {
	canary := replaced(ambientShop, "more: labels}", meshtest.UseWaypoint+
		", istio.io/use-waypoint-canary: next}, annotations: {istio.io/use-waypoint-canary-weight: '100'}") + meshtest.Waypoint("shop/next")
	for name, c := range map[string]struct {
		request    dataplane.Request
		mesh, want string
	}{
		"ambient to ambient":         {webToCart, ambientShop, "cart:15008 as web"},
		"ambient to sidecar":         {webToOld, ambientShop, "old:15008 as web"},
		"ambient to a plain pod":     {request("web", dataplane.HTTP, "job", 8082), ambientShop, "job:8082"},
		"service waypoint":           {webToCart, withWaypoint, "waypoint:15008 as web, cart:15008 as waypoint"},
		"waypoint to sidecar":        {webToOld, withWaypoint, "waypoint:15008 as web, old:15008 as waypoint"},
		"egress waypoint":            {webToAPI, withWaypoint, "waypoint:15008 as web"},
		"canary waypoint":            {webToCart, canary, "next:15008 as web, cart:15008 as next"},
		"missing waypoint":           {webToCart, replaced(withWaypoint, "use-waypoint: waypoint", "use-waypoint: gone"), "cart:15008 as web"},
		"sidecar skips the waypoint": {oldToCart, withWaypoint, "cart:15008 as old"},
		"plain pod skips it":         {jobToCart, withWaypoint, "cart:8080"},
		"gateway skips it":           {viaEdge, withWaypoint, "ingress:8000, cart:15008 as ingress"},
		"gateway opts in":            {viaEdge, withIngressWaypoint, "ingress:8000, waypoint:15008 as ingress, cart:15008 as waypoint"},
		"pod address skips it":       {webToDB, withWaypoint, "db:15008 as web"},
		"workload waypoint":          {webToDB, withPodWaypoint, "waypoint:15008 as web, db:15008 as waypoint"},
		"service address skips that": {webToCart, withPodWaypoint, "cart:15008 as web"},
	} {
		t.Run(name, func(t *testing.T) {
			paths, err := dataplane.New(mesh.New(meshtest.Load(t, c.mesh)[0])).Trace(c.request)
			if err != nil || len(paths) != 1 || paths[0].Outcome.Verdict() != dataplane.Delivered {
				t.Fatalf("got %+v, %v", paths, err)
			}
			var connections []string
			for _, step := range paths[0].Steps {
				if f := step.Flow; step.Hop == dataplane.NetworkPolicy && f.At != nil {
					text := fmt.Sprintf("%s:%d", f.At.Workload(), f.NextHop().Port())
					if f.Tunnel != nil {
						text += " as " + f.Tunnel.Identity[strings.LastIndexByte(f.Tunnel.Identity, '/')+1:]
					}
					connections = append(connections, text)
				}
			}
			if got := strings.Join(connections, ", "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// TestAmbientHops is like TestHops: each edit must change both the outcome and the fingerprint.
func TestAmbientHops(t *testing.T) {
	const denied, fromWeb = dataplane.DeniedByPolicy, "rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]}]"
	add := func(kind string, spec ...string) []string {
		return []string{"# end\n", object(kind, "shop/added", spec...)}
	}
	allowWeb, denyWeb := add("AuthorizationPolicy", fromWeb), add("AuthorizationPolicy", "action: DENY", fromWeb)
	atWaypoint := add("AuthorizationPolicy", "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: waypoint}]")
	onlyAppPort := add("NetworkPolicy", "podSelector: {matchLabels: {app: cart}}", "ingress: [{ports: [{port: 8080}]}]")
	for name, c := range map[string]struct {
		request dataplane.Request
		mesh    string
		edit    []string
		reason  dataplane.Reason
		status  int
	}{
		"ztunnel: port":         {webToCart, ambientShop, []string{"http, port: 80,", "http, port: 81,"}, dataplane.NoServicePort, 0},
		"ztunnel: endpoints":    {webToCart, ambientShop, []string{"selector: {app: cart}", "selector: {app: no1}"}, dataplane.NoEndpoints, 0},
		"ztunnel: unknown host": {webToAPI, ambientShop, []string{"api.example.org", "www.example.org"}, dataplane.Passthrough, 0},
		"ztunnel: no TLS": {
			webToAPI, ambientShop, []string{"name: http, number: 80,", "name: http, number: 80, targetPort: 443,"}, dataplane.PlaintextToTLSPort, 0,
		},
		"ztunnel: undiscovered": {
			webToCart, ambientShop, []string{"# end\n", meshtest.MeshConfig("discoverySelectors: [{matchLabels: {a: b}}]")},
			dataplane.UnknownToZtunnel, 0,
		},
		"ztunnel: DENY":             {webToCart, ambientShop, denyWeb, denied, 0},
		"ztunnel: sidecar client":   {oldToCart, ambientShop, allowWeb, denied, 503},
		"ztunnel: STRICT":           {jobToCart, ambientShop, add("PeerAuthentication", "mtls: {mode: STRICT}"), denied, 0},
		"ztunnel: behind waypoint":  {webToCart, withWaypoint, allowWeb, denied, 503},
		"ztunnel: behind pod's":     {webToDB, withPodWaypoint, allowWeb, denied, 0},
		"sidecar: tunnel identity":  {webToOld, ambientShop, denyWeb, denied, 403},
		"waypoint: policy":          {webToCart, withWaypoint, atWaypoint, denied, 403},
		"waypoint: behind gateway":  {viaEdge, withIngressWaypoint, atWaypoint, denied, 403},
		"waypoint: pod address":     {webToDB, withPodWaypoint, atWaypoint, denied, 0},
		"waypoint: port":            {webToCart, withWaypoint, []string{"http, port: 80,", "http, port: 81,"}, dataplane.NoFilterChain, 0},
		"waypoint: other vendor":    {webToCart, withWaypoint, []string{"istio-waypoint", "other-waypoint"}, dataplane.NotModeled, 0},
		"NetworkPolicy: ztunnel":    {webToCart, ambientShop, onlyAppPort, dataplane.BlockedByNetworkPolicy, 0},
		"NetworkPolicy: waypoint":   {webToCart, withWaypoint, onlyAppPort, dataplane.BlockedByNetworkPolicy, 503},
		"container: behind ztunnel": {webToCart, withWaypoint, []string{"containerPort: 8080", "containerPort: 90"}, dataplane.UndeclaredPort, 0},
		"waypoint: subset": {
			webToCart, withWaypoint, add("VirtualService", "hosts: [cart]", "http: [{route: [{destination: {host: cart, subset: v9}}]}]"),
			dataplane.NoCluster, 503,
		},
	} {
		t.Run(name, func(t *testing.T) {
			snapshots := meshtest.Load(t, c.mesh, replaced(c.mesh+"# end\n", c.edit...))
			before, oldDigest := observe(t, snapshots[0], c.request)
			after, newDigest := observe(t, snapshots[1], c.request)
			if before.Verdict() != dataplane.Delivered || after.Reason != c.reason || after.Status != c.status || oldDigest == newDigest {
				t.Errorf("before: %+v (%x)\nafter: %+v (%x)\nwant %s with status %d", before, oldDigest, after, newDigest, c.reason, c.status)
			}
		})
	}
}

// TestZtunnelAuthorization follows ztunnel's src/rbac.rs. web has an identity, and job sends plaintext.
func TestZtunnelAuthorization(t *testing.T) {
	for _, c := range []struct {
		action, rule string
		web, job     bool
	}{
		{"ALLOW", "", true, true},
		{"DENY", "", false, false},
		{"ALLOW", "from: [{source: {principals: ['*']}}]", true, false},
		{"ALLOW", "from: [{source: {principals: ['cluster.local/ns/shop/*']}}]", true, false},
		{"ALLOW", "from: [{source: {notPrincipals: ['*/sa/web']}}]", false, true},
		{"ALLOW", "from: [{source: {namespaces: [edge]}}, {source: {serviceAccounts: [shop/web]}}]", true, false},
		{"DENY", "from: [{source: {notNamespaces: [shop]}}]", true, false},
		{"ALLOW", "from: [{source: {ipBlocks: [203.0.113.0/24]}}]", false, false},
		{"ALLOW", "to: [{operation: {ports: ['80']}}]", false, false},
		{"ALLOW", "from: [{source: {namespaces: [shop]}}], to: [{operation: {ports: ['8080']}}]", true, false},
		{"ALLOW", "to: [{operation: {methods: [GET]}}]", false, false},
		{"DENY", "to: [{operation: {methods: [POST], ports: ['8080']}}]", false, false},
		// From Istio 1.32.2, an operation with only HTTP fields matches every connection, so the source alone decides.
		{"DENY", "from: [{source: {namespaces: [shop]}}], to: [{operation: {methods: [GET]}}]", false, true},
	} {
		snap := meshtest.Load(t, ambientShop+object("AuthorizationPolicy", "shop/all", "action: "+c.action, "rules: [{"+c.rule+"}]"))[0]
		web, _ := observe(t, snap, webToCart)
		if job, _ := observe(t, snap, jobToCart); web.Succeeded() != c.web || job.Succeeded() != c.job {
			t.Errorf("%s {%s}: web gets %+v, job gets %+v", c.action, c.rule, web, job)
		}
	}
}
