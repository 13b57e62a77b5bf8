package meshtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// teamNamespaces have no Sidecars, so their scopes are the common one with overrides.
var teamNamespaces = []string{"red", "green", "blue", "gray"}

// Teams returns revisions of a random mesh in which teams have private Services, ServiceEntries and routes, HTTPRoutes,
// an idle workload and an unready pod. They draw from a few hosts, addresses and ports, so these often conflict.
// Each further revision differs from the first in one resource.
func Teams(seed uint64, revisions int) []string {
	r := &Random{rng: rand.New(rand.NewPCG(seed, 2))} //nolint:gosec // tests must be repeatable
	percent := []int{15, 35, 70}[seed%3]
	fixed, first := r.teamWorkloads(), r.teamResources(percent)
	meshes := []string{fixed + strings.Join(first, "")}
	for len(meshes) < revisions {
		edited, slot := slices.Clone(first), r.rng.IntN(len(first))
		edited[slot] = r.teamResources(percent)[slot]
		if edited[slot] != first[slot] {
			meshes = append(meshes, fixed+strings.Join(edited, ""))
		}
	}
	return meshes
}

// UnreadyPod returns a running pod with a sidecar. The name is namespace/app.
func UnreadyPod(name, address string) string {
	namespace, app, _ := strings.Cut(name, "/")
	return fmt.Sprintf(`---
apiVersion: v1
kind: Pod
metadata: {namespace: %s, name: %s, labels: {app: %[2]s, security.istio.io/tlsMode: istio}}
spec: {containers: [{name: app, image: app}, {name: istio-proxy, image: "istio/proxyv2:1.31.0", args: [proxy, sidecar]}]}
status: {phase: Running, podIP: %[3]s, conditions: [{type: Ready, status: "False"}]}
`, namespace, app, address)
}

func (r *Random) teamWorkloads() string {
	text := Namespaces(teamNamespaces...) + UnreadyPod("blue/extra", "192.0.2.7") +
		strings.Replace(Workload{Name: "green/extra"}.String(), "replicas: 1", "replicas: 0", 1) +
		r.maybe(20, MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}"), MeshConfig(`defaultVirtualServiceExportTo: ["."]`))
	for _, namespace := range teamNamespaces {
		text += Workload{Name: namespace + "/web"}.String()
	}
	return text
}

// teamResources returns a resource or "" for each slot. All have different ages, because istiod breaks some ties at random.
func (r *Random) teamResources(percent int) (slots []string) {
	for _, ns := range teamNamespaces {
		slots = append(slots,
			Object("Service", ns+"/web", "selector: {app: web}", "ports: [{name: http, port: 80, targetPort: 8080}]"),
			r.maybe(80, r.teamService(ns+"/admin", "web", r.oneOf(".", ".", ".,red", "green,blue", "~"))),
			r.maybe(70, r.teamService(ns+"/extra", "extra", r.usually("*", "."))),
			r.maybe(percent/3, Object("Service", ns+"/alias", "type: ExternalName", "externalName: "+r.teamHost(ns))),
			r.maybe(70, r.teamEntry(ns+"/vendor", ns+".vendor.example")),
			r.maybe(percent, r.teamEntry(ns+"/shared", r.oneOf(r.teamHost(ns), "api.vendor.example", "*.vendor.example", "web.red"))),
			r.maybe(percent, r.teamVirtualService(ns)),
			r.maybe(percent+20, r.teamHTTPRoute(ns)),
			r.maybe(percent, Object("DestinationRule", ns+"/rule", "host: "+r.teamHost(ns), r.teamExportTo(), r.oneOf(
				"trafficPolicy: {loadBalancer: {consistentHash: {useSourceIp: true}}}", "trafficPolicy: {tls: {mode: DISABLE}}",
				"trafficPolicy: {connectionPool: {tcp: {idleTimeout: 5s}}}", "subsets: [{name: v1, labels: {version: v1}}]"))))
	}
	for i := range slots {
		const stride, modulus = 17, 59 // coprime, so that the order of age mixes the namespaces and kinds
		created := time.Date(2025, time.January, 1, 0, i*stride%modulus, 0, 0, time.UTC).Format(time.RFC3339)
		slots[i] = strings.Replace(slots[i], "metadata: {", "metadata: {creationTimestamp: '"+created+"', ", 1)
	}
	return slots
}

func (r *Random) teamHost(own string) string {
	namespace := r.oneOf(own, r.oneOf(teamNamespaces...))
	service := r.oneOf("web", "admin", "extra") + "." + namespace + ".svc.cluster.local"
	return r.oneOf(service, service, service, namespace+".vendor.example", "api.vendor.example")
}

func (r *Random) teamExportTo() string {
	return r.maybe(65, "exportTo: [.]", "exportTo: [.]", "exportTo: [red, blue]")
}

func (r *Random) teamService(name, app, exportTo string) string {
	port := r.oneOf("name: http, port: 80", "name: http, port: 80", "name: http, port: 8080", "port: 80", "name: tcp, port: 5432",
		"name: tls, port: 443")
	service := Object("Service", name, r.maybe(20, "clusterIP: None"), "selector: {app: "+app+"}", "ports: [{"+port+"}]")
	return Annotated(service, "networking.istio.io/exportTo: '"+exportTo+"'")
}

func (r *Random) teamEntry(name, host string) string {
	resolution := "DNS"
	if strings.HasPrefix(host, "*") {
		resolution = "NONE"
	}
	port := r.oneOf("443, protocol: TLS", "443, protocol: TLS", "80, protocol: HTTP", "80, protocol: HTTP", "5432, protocol: TCP",
		r.oneOf("80, protocol: TCP", "443, protocol: HTTP"))
	addresses := ""
	if !strings.HasSuffix(port, "HTTP") { // istiod gives a shared address to a random virtual host
		addresses = r.maybe(25, "addresses: [198.51.100.1]")
	}
	return Object("ServiceEntry", name, "hosts: ['"+host+"']", "resolution: "+resolution, r.teamExportTo(), addresses,
		"ports: [{name: main, number: "+port+"}]")
}

func (r *Random) teamVirtualService(ns string) string {
	host := r.usually(r.teamHost(ns), "*.vendor.example", "*."+ns+".svc.cluster.local", "web.red")
	source := r.maybe(25, "sourceNamespace: "+r.oneOf(teamNamespaces...))
	route := "route: [{destination: {" + join("host: "+r.teamHost(ns), r.maybe(30, "port: {number: 80}"), r.maybe(15, "subset: v1")) + "}}]"
	http := "http: [{match: [{" + join("uri: {prefix: /}", source) + "}], " + route + "}]"
	routes := r.oneOf(http, http, http, "tcp: [{match: [{"+join("port: 5432", source)+"}], "+route+"}]",
		"tls: [{match: [{"+join("sniHosts: ['"+host+"']", source)+"}], "+route+"}]")
	second := r.maybe(25, "legacy.example", r.teamHost(ns))
	if second == host || strings.HasPrefix(host, "*") {
		second = ""
	}
	return Object("VirtualService", ns+"/route", "hosts: ["+join("'"+host+"'", second)+"]", r.teamExportTo(), routes)
}

// teamHTTPRoute returns a producer route, or a consumer route for the Service of another team.
func (r *Random) teamHTTPRoute(ns string) string {
	parent := "name: " + r.oneOf("web", "web", "admin") + ", namespace: " + r.oneOf(ns, r.oneOf(teamNamespaces...))
	return Object("HTTPRoute", ns+"/route", "parentRefs: [{group: '', kind: Service, "+parent+"}]",
		"rules: [{backendRefs: [{name: "+r.oneOf("web", "admin", "extra")+", port: 80}], timeouts: {request: 5s}}]")
}

// ShareShortLists makes a small mesh share its lists as a large one does. The test must not run in parallel with others.
func ShareShortLists(tb testing.TB) {
	tb.Helper()
	usual := xdslist.SegmentLength
	xdslist.SegmentLength = 1
	tb.Cleanup(func() { xdslist.SegmentLength = usual })
}
