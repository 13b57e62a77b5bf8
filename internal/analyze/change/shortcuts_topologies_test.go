package change_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// textEdit replaces the first occurrence of a text in some manifests. Without such a text, it adds a resource.
type textEdit struct {
	from, to  string
	isHarmful bool
}

// checkTextEdits checks each edit and its reversal. The function turns the edited cluster into a mesh.
func checkTextEdits(t *testing.T, base string, list []textEdit, meshOf func(*snapshot.Snapshot) *snapshot.Snapshot) {
	t.Helper()
	for _, e := range list {
		if !strings.Contains(base, e.from) {
			t.Fatalf("the mesh lacks %q", e.from)
		}
		sides := meshtest.Load(t, base, strings.Replace(base, e.from, e.to, 1))
		separateFiles(sides)
		before, after := meshOf(sides[0]), meshOf(sides[1])
		if headline := checkShortcuts(t, e.to, before, after); strings.HasPrefix(headline, "BREAKING") != e.isHarmful {
			t.Errorf("%+v: got the headline %q", e, headline)
		}
		checkShortcuts(t, "reverted "+e.to, after, before)
	}
}

func singleCluster(snap *snapshot.Snapshot) *snapshot.Snapshot { return snap }

// routedShop has a route for each Service. Only the trial with endpoints finds a fault in the requests to the idle Service batch.
func routedShop(targetPort int) (text string) {
	for _, name := range []string{"batch", "cart", "web"} {
		workload := meshtest.Workload{Name: "shop/" + name, Replicas: 2}.String()
		if name == "batch" {
			workload = strings.Replace(workload, "replicas: 2", "replicas: 0", 1)
		}
		ports := fmt.Sprintf("ports: [{name: http, port: 80, targetPort: %d}]", targetPort)
		text += workload + meshtest.Object("Service", "shop/"+name, "selector: {app: "+name+"}", ports)
	}
	return text +
		meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{timeout: 1s, route: [{destination: {host: cart}}]}]") +
		meshtest.Object("VirtualService", "shop/batch", "hosts: [batch]", "http: [{timeout: 2s, route: [{destination: {host: batch}}]}]") +
		meshtest.Object("VirtualService", "shop/web", "hosts: [web]", "http: [{match: [{uri: {prefix: /jobs}}], "+
			"route: [{destination: {host: batch, port: {number: 80}}}]}, {route: [{destination: {host: web}}]}]")
}

var shopRouteEdits = []textEdit{
	{"timeout: 1s", "timeout: 3s", false},
	{"timeout: 2s", "timeout: 4s", false},
	{"{host: cart}", "{host: web}", false},
	{"{host: cart}", "{host: cart, subset: missing}", true},
	{"{host: batch}", "{host: batch, subset: missing}", true},
	{"{host: cart}", "{host: batch}", true},
	{"timeout: 2s", "match: [{uri: {prefix: /only}}]", true},
	{"{host: web}", "{host: web, port: {number: 81}}", true},
}

func TestShortcutsChangeNoReportOfClusters(t *testing.T) {
	for name, c := range map[string]struct {
		isWestPrimary bool
		gateways      [2]string
	}{
		"two primaries":      {isWestPrimary: true},
		"two networks":       {true, [2]string{"198.51.100.1", "198.51.100.2"}},
		"primary and remote": {},
		"remote network":     {false, [2]string{"198.51.100.1", "198.51.100.2"}},
	} {
		t.Run(name, func(t *testing.T) {
			// Pods with equal names have different inbound listeners and endpoints.
			east := meshtest.Namespaces("shop", "edge") + routedShop(8080) + installation("east", true, c.gateways[0])
			west := meshtest.Namespaces("shop", "edge") + routedShop(9090) + installation("west", c.isWestPrimary, c.gateways[1])
			checkTextEdits(t, east, shopRouteEdits, func(s *snapshot.Snapshot) *snapshot.Snapshot {
				return joinClusters(s, meshtest.Load(t, west)[0])
			})
			remoteEdits := []textEdit{shopRouteEdits[0], {"{host: cart}", "{host: cart, subset: missing}", c.isWestPrimary}}
			checkTextEdits(t, west, remoteEdits, func(s *snapshot.Snapshot) *snapshot.Snapshot { return joinClusters(meshtest.Load(t, east)[0], s) })
		})
	}
}

func TestShortcutsChangeNoReportOfRandomTopologies(t *testing.T) {
	for seed := range meshtest.Seeds(6, 32) {
		load := func(m *meshtest.Random, more string) []*snapshot.Snapshot {
			return meshtest.Load(t, m.String()+more, m.EditKinds("VirtualService").String()+more)
		}
		gateways := [][2]string{{"", ""}, {"198.51.100.1", "198.51.100.2"}}[seed%2]
		east := load(meshtest.NewRandom(seed), installation("east", true, gateways[0]))
		west := load(meshtest.NewRandom(seed+1000), installation("west", seed%4 < 2, gateways[1]))
		checkShortcuts(t, fmt.Sprint("clusters, seed ", seed), joinClusters(east[0], west[0]), joinClusters(east[1], west[1]))
		ambient := load(meshtest.NewRandomAmbient(seed), "")
		checkShortcuts(t, fmt.Sprint("ambient, seed ", seed), ambient[0], ambient[1])
	}
}

func TestShortcutsChangeNoReportOfWaypoints(t *testing.T) {
	base := meshtest.Namespace("shop", meshtest.Ambient, meshtest.UseWaypoint) + meshtest.Waypoint("shop/waypoint") + routedShop(8080)
	checkTextEdits(t, base, shopRouteEdits, singleCluster)
}

func TestShortcutsChangeNoReportOfExternalHosts(t *testing.T) {
	meshtest.ShareShortLists(t)
	entry := func(name, endpoint string) string {
		return meshtest.Object("ServiceEntry", "team0/"+name, "hosts: [api."+name+".example], resolution: DNS",
			"ports: [{number: 443, name: tls, protocol: TLS}]", "endpoints: [{address: "+endpoint+", ports: {tls: 5000}}]")
	}
	tlsRoute := func(host, to string) string {
		return meshtest.Object("VirtualService", "team0/diverted", "hosts: ['"+host+"']",
			"tls: [{match: [{sniHosts: ['"+host+"']}], route: [{destination: {host: "+to+"}}]}]")
	}
	others := entry("direct", "origin.direct.example") + entry("named", "vault.team0.svc.cluster.local") + entry("short", "vault.team0") +
		meshtest.Workload{Name: "team0/vault"}.String() +
		meshtest.Object("Service", "team0/vault", "selector: {app: vault}, ports: [{name: tcp, port: 5000}]")
	vendor := "host: " + meshtest.EgressHost(0)
	list := []textEdit{
		{vendor + "}", vendor + ", subset: missing}", true}, // only the gateway's configuration differs
		{"", meshtest.Object("AuthorizationPolicy", "istio-system/none", "selector: {matchLabels: {app: egress}}"), true},
		{"", meshtest.Object("AuthorizationPolicy", "team0/none", "selector: {matchLabels: {app: vault}}"), true},
		{"", meshtest.Object("AuthorizationPolicy", "team0/all", "rules: [{}]"), false},
		{"", meshtest.Object("PeerAuthentication", "team0/default", "mtls: {mode: STRICT}"), true},
		{"", meshtest.Object("DestinationRule", "team0/twice", "host: api.direct.example", "trafficPolicy: {tls: {mode: SIMPLE}}"), true},
		{"", tlsRoute("api.direct.example", "api.direct.example"), false},
		{"", tlsRoute("*.direct.example", "api.direct.example, subset: missing"), true},
	}
	const dnsProxy = `defaultConfig: {proxyMetadata: {ISTIO_META_DNS_CAPTURE: "true", ISTIO_META_DNS_AUTO_ALLOCATE: "true"}}, `
	for name, settings := range map[string]string{"cluster DNS": "", "DNS proxying": dnsProxy} {
		for _, originates := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", TLS origination: ", originates), func(t *testing.T) {
				base := meshtest.Egress{Hosts: 2, Workloads: true, Originates: originates}.String() + others
				checkTextEdits(t, strings.Replace(base, "outboundTrafficPolicy", settings+"outboundTrafficPolicy", 1), list, singleCluster)
			})
		}
	}
}

func TestShortcutsChangeNoReportOfLivedInVariants(t *testing.T) {
	meshtest.ShareShortLists(t)
	list := []textEdit{{"timeout: 10s", "timeout: 20s", false}, {"}}], timeout: 10s", ", subset: missing}}], timeout: 10s", true}}
	checkTextEdits(t, bigmesh.SmallLivedIn.Ambient().Manifests, list, singleCluster)
	primaries := bigmesh.SmallLivedIn.TwoPrimaries()
	checkTextEdits(t, primaries.Manifests, list, func(s *snapshot.Snapshot) *snapshot.Snapshot {
		return joinClusters(s, meshtest.Load(t, primaries.Remote)[0])
	})
}
