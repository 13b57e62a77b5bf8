//go:build linux

package scenario

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/conformance/internal/live"
)

const ambientControlPlane = `apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system, labels: {app: istiod}}
spec:
  selector: {matchLabels: {app: istiod}}
  template:
    metadata: {labels: {app: istiod}}
    spec:
      containers: [{name: discovery, image: 'istio/pilot:1.31.0', args: [discovery], env: [{name: PILOT_ENABLE_AMBIENT, value: 'true'}]}]
`

// zones has the zone of each node.
var zones = []string{"a", "a", "b"}

type ambientGenerator struct {
	generator
	pods       int
	hosts      []string // with ports; only ambient clients use them, because kube-proxy is imitated
	podTargets []string
}

// NewAmbient returns the manifests of an ambient mesh without waypoints, and distinct connections as "CLIENT URL".
func NewAmbient(seed uint64, limit int) (manifests string, connections []string) {
	g := &ambientGenerator{generator: generator{Rand: rand.New(rand.NewPCG(seed, 1))}} //nolint:gosec // must be reproducible
	g.manifests.WriteString(ambientControlPlane)
	for node, zone := range zones {
		fmt.Fprintf(&g.manifests, "---\napiVersion: v1\nkind: Node\nmetadata: {name: node-%d, labels: "+
			"{topology.kubernetes.io/region: r, topology.kubernetes.io/zone: %s}}\n", node, zone)
		g.pod("istio-system/ztunnel", node, false, true)
	}
	clients := []string{g.pod("shop/web", g.IntN(2), true, true), g.pod("other/api", 1+g.IntN(2), true, true)}
	outsider := g.pod("other/cron", 0, false, true)
	g.podTargets = nil
	for _, app := range []string{"cart", "stock", "pay"} {
		g.server(app)
	}
	g.entries()
	for _, target := range slices.Concat(g.hosts, g.podTargets) {
		connections = append(connections, g.pick(clients...)+" tcp://"+target)
	}
	for _, target := range g.podTargets {
		connections = append(connections, outsider+" tcp://"+target)
	}
	g.Shuffle(len(connections), func(i, j int) { connections[i], connections[j] = connections[j], connections[i] })
	return g.manifests.String(), connections[:min(limit, len(connections))]
}

// pod adds a running pod, and returns its name.
func (g *ambientGenerator) pod(workload string, node int, ambient, ready bool) string {
	g.pods++
	namespace, app, _ := strings.Cut(workload, "/")
	address := fmt.Sprint("10.10.0.", g.pods)
	container := "name: app, image: app, ports: [{name: main, containerPort: 80}, {containerPort: 443}]"
	if app == "ztunnel" {
		container = "name: istio-proxy, image: 'istio/ztunnel:1.31.0', args: [proxy, ztunnel]"
	}
	fmt.Fprintf(&g.manifests, `---
apiVersion: v1
kind: Pod
metadata: {name: %[1]s-%[2]d, namespace: %s, labels: {app: %[1]s, version: %[4]s}, annotations: {%s}}
spec: {serviceAccountName: %[1]s, nodeName: node-%[6]d, containers: [{%s}]}
status: {phase: Running, podIP: %[8]s, podIPs: [{ip: %[8]s}], conditions: [{type: Ready, status: '%s'}]}
`, app, g.pods, namespace, g.pick("v1", "v2"), map[bool]string{true: "ambient.istio.io/redirection: enabled"}[ambient], node, container,
		address, map[bool]string{true: "True", false: "False"}[ready])
	g.podTargets = append(g.podTargets, address+g.pick(":80", ":443"))
	return fmt.Sprint(workload, "-", g.pods)
}

// server adds up to three endpoints, with Services and policies.
func (g *ambientGenerator) server(app string) {
	replicas := g.IntN(4)
	for range replicas {
		g.pod("shop/"+app, g.IntN(len(zones)), g.chance(85), g.chance(80))
	}
	if replicas == 0 || replicas < 3 && g.chance(20) {
		g.add("WorkloadEntry", app, "address: "+live.InternetAddress, "labels: {app: "+app+"}", g.maybe(50, "locality: r/a", "locality: r/b"))
	}
	for i, setting := range []string{
		"", "clusterIP: None", "internalTrafficPolicy: Local", "trafficDistribution: PreferClose", "trafficDistribution: PreferSameNode",
	} {
		name := fmt.Sprint(app, i)
		g.add("Service", name, "selector: {app: "+app+"}", setting, g.maybe(15, "publishNotReadyAddresses: true"),
			"ports: [{name: tcp, port: 80, targetPort: "+g.pick("80", "443", "main")+"}]")
		g.hosts = append(g.hosts, name+".shop.svc.cluster.local"+g.pick(":80", ":80", ":80", ":80", ":443"))
	}
	g.policies(app)
}

func (g *ambientGenerator) policies(app string) {
	selector := func() string {
		return "selector: {matchLabels: {" + join("app: "+app, g.maybe(40, "version: v1")) + "}}"
	}
	for i := range g.IntN(3) {
		source := g.pick("namespaces: [shop]", "notNamespaces: [other]", "principals: ['*']", "principals: [cluster.local/ns/other/sa/api]",
			"notPrincipals: ['*/sa/web']", "serviceAccounts: [shop/web]", "ipBlocks: [10.10.0.4/31]")
		operation := g.maybe(40, "to: [{operation: {"+g.pick("ports: ['80']", "notPorts: ['80']", "methods: [GET]")+"}}]")
		g.add("AuthorizationPolicy", fmt.Sprint(app, i), selector(), g.maybe(30, "action: DENY"),
			"rules: [{"+join("from: [{source: {"+source+"}}]", operation)+"}]")
	}
	if g.chance(40) {
		g.add("PeerAuthentication", app, selector(), "mtls: {mode: "+g.pick("STRICT", "PERMISSIVE")+"}",
			g.maybe(50, "portLevelMtls: {'80': {mode: "+g.pick("STRICT", "PERMISSIVE")+"}}"))
	}
}

func (g *ambientGenerator) entries() {
	g.pod("shop/db", g.IntN(len(zones)), true, true)
	g.add("Service", "db", "selector: {app: db}", "ports: [{name: tcp, port: 80}]", g.maybe(30, "clusterIP: None"))
	g.policies("db")
	for i, spec := range [][]string{
		{"resolution: " + g.pick("DNS", "NONE")},
		{"resolution: DNS", "endpoints: [{address: " + g.pick("db", "db", "missing") + ".shop.svc.cluster.local}]"},
		{"resolution: STATIC", "location: MESH_INTERNAL", "workloadSelector: {labels: {app: " + g.pick("cart", "db", "none") + "}}"},
		{"resolution: STATIC", "endpoints: [{address: " + live.InternetAddress + "}]",
			g.maybe(40, "addresses: ["+live.InternetAddress+"]", fmt.Sprint("addresses: [10.10.0.", g.pods, "]"))},
	} {
		host := fmt.Sprintf("entry%d.example.com", i)
		g.add("ServiceEntry", fmt.Sprint("entry", i), append(spec, "hosts: ["+host+"]", "ports: [{name: tcp, number: 80, protocol: TCP}]")...)
		g.hosts = append(g.hosts, host+":80", host+":443")
	}
}
