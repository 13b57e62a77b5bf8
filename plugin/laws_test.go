package plugin_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// lawMesh enforces REGISTRY_ONLY and STRICT. The sidecars of namespace office import nothing from namespace shop.
var lawMesh = lawConfig("") + meshtest.Namespaces("shop", "office", "edge") +
	meshtest.Object("PeerAuthentication", "istio-system/default", "mtls: {mode: STRICT}") +
	appWithService("shop/web") + appWithService("shop/cart") +
	meshtest.Workload{Name: "shop/cart-v2", Ports: "{containerPort: 8080}"}.String() +
	meshtest.Workload{Name: "office/wiki"}.String() + meshtest.Object("Sidecar", "office/default", "egress: [{hosts: [./*, edge/*]}]") +
	meshtest.GatewayWorkload("edge/ingress") + meshtest.GatewayWorkload("edge/egress") +
	meshtest.Object("Service", "edge/ingress", "type: LoadBalancer", "selector: {app: ingress}", "ports: [{name: http, port: 80}]") +
	meshtest.Object("Service", "edge/egress", "selector: {app: egress}", "ports: [{name: tls, port: 443}]")

var (
	ingressGateway = meshtest.Object("Gateway", "edge/public", "selector: {app: ingress}",
		"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*.example.com']}]")
	ingressFeature = ingressGateway + publicRoute("shop/site", "www.example.com", "web")

	gatewayAPIFeature = "---\napiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {namespace: edge, name: front}\n" +
		"spec: {gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}\n" +
		meshtest.Object("HTTPRoute", "shop/site", "parentRefs: [{name: front, namespace: edge}]", "hostnames: [www.example.com]",
			"rules: [{backendRefs: [{name: web, port: 80}]}]")

	canaryFeature = meshtest.Object("DestinationRule", "shop/cart", "host: cart", "trafficPolicy: {tls: {mode: ISTIO_MUTUAL}}",
		"subsets: [{name: stable, labels: {version: v1}}, {name: canary, labels: {version: v2}}]") +
		meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{route: ["+
			"{destination: {host: cart, subset: stable}, weight: 90}, {destination: {host: cart, subset: canary}, weight: 10}]}]")

	originationFeature = meshtest.Object("ServiceEntry", "shop/tax", "hosts: [api.tax.example]", "resolution: DNS",
		"ports: [{number: 80, name: plain, protocol: HTTP, targetPort: 443}, {number: 443, name: secure, protocol: TLS}]") +
		meshtest.Object("DestinationRule", "shop/tax", "host: api.tax.example",
			"trafficPolicy: {portLevelSettings: [{port: {number: 80}, tls: {mode: SIMPLE}}]}")

	egressEntry = meshtest.Object("ServiceEntry", "shop/bank", "hosts: [api.bank.example]", "resolution: DNS",
		"ports: [{number: 443, name: tls, protocol: TLS}]")
	egressGateway = meshtest.Object("Gateway", "edge/outbound", "selector: {app: egress}",
		"servers: [{port: {number: 443, name: tls, protocol: TLS}, tls: {mode: PASSTHROUGH}, hosts: [maps.example, api.bank.example]}]")
	egressFeature = egressEntry + egressGateway +
		meshtest.Object("VirtualService", "shop/bank", "hosts: [api.bank.example]", "gateways: [mesh, edge/outbound]",
			"tls: ["+egressHop("mesh", "egress.edge.svc.cluster.local")+", "+egressHop("edge/outbound", "api.bank.example")+"]")

	policyFeature = meshtest.Object("AuthorizationPolicy", "shop/cart", "selector: {matchLabels: {app: cart}}", "rules: ["+
		"{from: [{source: {principals: [cluster.local/ns/shop/sa/cart, cluster.local/ns/shop/sa/web]}}], "+
		"to: [{operation: {methods: [GET, POST]}}]}, {to: [{operation: {paths: [/health]}}]}]")
)

func lawConfig(settings string) string {
	return meshtest.MeshConfig(strings.TrimSuffix("outboundTrafficPolicy: {mode: REGISTRY_ONLY}, "+settings, ", "))
}

// lawMeshWith adds manifests to lawMesh. If they have a mesh configuration, it replaces the default one.
func lawMeshWith(manifests string) string {
	if strings.Contains(manifests, "kind: ConfigMap") {
		return strings.Replace(lawMesh, lawConfig(""), "", 1) + manifests
	}
	return lawMesh + manifests
}

func egressHop(gateway, destination string) string {
	return "{match: [{gateways: [" + gateway + "], port: 443, sniHosts: [api.bank.example]}], " +
		"route: [{destination: {host: " + destination + ", port: {number: 443}}}]}"
}

// meshPart is the part of a mesh that a repository contains.
type meshPart string

const (
	everything  meshPart = "whole"
	noWorkloads meshPart = "no workloads"
	istioOnly   meshPart = "Istio only"
)

var omittedKinds = map[meshPart][]string{noWorkloads: {"Deployment"}, istioOnly: {"Deployment", "Service", "Namespace"}}

func (p meshPart) of(manifests string) string {
	isOmitted := func(document string) bool {
		return slices.ContainsFunc(omittedKinds[p], func(kind string) bool { return strings.Contains(document, "\nkind: "+kind+"\n") })
	}
	return strings.Join(slices.DeleteFunc(strings.Split(manifests, "---\n"), isOmitted), "---\n")
}

// diff compares this part of two meshes. The report is returned as one line.
func (p meshPart) diff(t *testing.T, base, head, conditions string, flags ...string) (status int, report string) {
	t.Helper()
	write(t, "base.yaml", p.of(base))
	write(t, "head.yaml", p.of(head))
	status, stdout, stderr := run(t, append([]string{"diff", "base.yaml", "head.yaml", "--fail-on", conditions}, flags...)...)
	if stdout == "" || strings.Contains(stdout, "could not be read") {
		t.Fatalf("invalid input: %s%s", stdout, stderr)
	}
	return status, strings.Join(strings.Fields(stdout), " ")
}

// checkSnapshot checks law D for the files of the last diff, which had some status.
func checkSnapshot(t *testing.T, want int, conditions string) {
	t.Helper()
	saved := snapshotFile(t, "base.yaml")
	for _, sides := range [][]string{{saved, "head.yaml"}, {"base.yaml", "head.yaml", "--on", saved}} {
		if status, stdout, stderr := run(t, append([]string{"diff", "--fail-on", conditions}, sides...)...); status != want {
			t.Errorf("law D does not hold for %v: exit code %d, want %d: %s%s", sides, status, want, stdout, stderr)
		}
	}
}

func replacedOnce(t *testing.T, text, old, replacement string) string {
	t.Helper()
	if strings.Count(text, old) != 1 {
		t.Fatalf("%q must occur once in:\n%s", old, text)
	}
	return strings.Replace(text, old, replacement, 1)
}

// lawExceptions has the reason why a law does not hold for a part of the mesh.
type lawExceptions map[meshPart]string

func (e lawExceptions) check(t *testing.T, part meshPart, law string, holds bool, report string) {
	t.Helper()
	switch reason, isExcepted := e[part]; {
	case holds && isExcepted:
		t.Errorf("%s now holds, so remove the exception %q", law, reason)
	case !holds && !isExcepted:
		t.Errorf("%s does not hold: %s", law, report)
	}
}

// lawMistake is a text replacement that breaks a feature.
type lawMistake struct {
	name, right, wrong string
	adding, repairing  lawExceptions
}

type lawFeature struct {
	name, manifests string
	hosts           []string
	requires        string // manifests that the mesh already has
	adding          lawExceptions
	deniesRequests  bool // even its working form breaks requests, so law A does not apply
	mistakes        []lawMistake
}

// Neither law applies if the input lacks what distinguishes the working form from the broken one.
var (
	unknownPorts  = lawExceptions{istioOnly: "the backend's ports are unknown"}
	unknownLabels = lawExceptions{noWorkloads: "the pods' labels are unknown", istioOnly: "the pods' labels are unknown"}
)

var lawFeatures = []lawFeature{
	{name: "ingress", manifests: ingressFeature, hosts: []string{"www.example.com", "web.shop"}, mistakes: []lawMistake{
		{name: "no gateways", right: "gateways: [edge/public], "},
		{name: "Gateway without namespace", right: "[edge/public]", wrong: "[public]"},
		{name: "host not served", right: "*.example.com", wrong: "*.example.org"},
	}},
	{name: "Gateway API", manifests: gatewayAPIFeature, hosts: []string{"www.example.com", "web.shop"}, mistakes: []lawMistake{
		{name: "parent without namespace", right: "name: front, namespace: edge", wrong: "name: front"},
		{name: "route not allowed", right: "from: All", wrong: "from: Same"},
		{name: "target port", right: "name: web, port: 80", wrong: "name: web, port: 8080", adding: unknownPorts, repairing: unknownPorts},
	}},
	{name: "canary", manifests: canaryFeature, hosts: []string{"cart.shop"}, mistakes: []lawMistake{
		{name: "undefined subset", right: "subset: canary", wrong: "subset: next"},
		{name: "subset without pods", right: "version: v2", wrong: "version: v3", adding: unknownLabels, repairing: unknownLabels},
		{name: "plaintext", right: "ISTIO_MUTUAL", wrong: "DISABLE"},
	}},
	{name: "TLS origination", manifests: originationFeature, hosts: []string{"api.tax.example"}, mistakes: []lawMistake{
		{name: "no target port", right: ", targetPort: 443"},
		{name: "TLS on the wrong port", right: "port: {number: 80}", wrong: "port: {number: 443}"},
		{name: "HTTP on port 443", right: "protocol: TLS", wrong: "protocol: HTTP"},
	}},
	{name: "egress gateway", manifests: egressFeature, hosts: []string{"api.bank.example"}, mistakes: []lawMistake{
		{name: "host not served", right: "maps.example, api.bank.example", wrong: "maps.example"},
		{name: "entry not exported", right: "resolution: DNS", wrong: "resolution: DNS, exportTo: [.]"},
		{name: "route not exported", right: "gateways: [mesh, ", wrong: "exportTo: [.], gateways: [mesh, "},
	}},
	{name: "ALLOW policy", manifests: policyFeature, deniesRequests: true, mistakes: []lawMistake{
		{name: "missing client", right: ", cluster.local/ns/shop/sa/web"},
		{name: "missing method", right: ", POST"},
		{name: "missing rule", right: ", {to: [{operation: {paths: [/health]}}]}"},
	}},
}

const recommendedCheck = "lost,unreachable"

var alarmingHeadline = regexp.MustCompile(`^(WARNING|FAILED|BREAKING|INCOMPLETE):`)

// TestLaws checks that a mistake gets consistent verdicts, however a pull request introduces or removes it:
//
//   - A: If breaking a feature is blocked, adding it broken is blocked or has a headline warning. Adding it working passes.
//   - B: The repair passes.
//   - C: A working mesh has no lint error and no missing cluster, even without its workloads or Services.
//   - D: A snapshot of the manifests gives their verdict, so it passes nothing that they block.
func TestLaws(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	t.Chdir(t.TempDir())
	for _, feature := range slices.Concat(lawFeatures, dependentFeatures) {
		for _, part := range []meshPart{everything, noWorkloads, istioOnly} {
			t.Run(feature.name+"/"+string(part), func(t *testing.T) {
				feature.checkWorking(t, part)
				for _, mistake := range feature.mistakes {
					t.Run(mistake.name, func(t *testing.T) { feature.checkMistake(t, part, mistake) })
				}
			})
		}
	}
}

func (f *lawFeature) checkWorking(t *testing.T, part meshPart) {
	t.Helper()
	working := lawMeshWith(f.requires + f.manifests)
	if !f.deniesRequests {
		status, report := part.diff(t, lawMeshWith(f.requires), working, recommendedCheck)
		f.adding.check(t, part, "law A for the working feature", status == passes && !alarmingHeadline.MatchString(report), report)
		checkSnapshot(t, status, recommendedCheck)
	}
	write(t, "working.yaml", part.of(working))
	status, stdout, stderr := run(t, "lint", "-f", "working.yaml")
	if status != passes {
		t.Errorf("law C does not hold for lint: %s%s", stdout, stderr)
	}
	for _, host := range f.hosts {
		status, stdout, stderr = run(t, "scope", "--host", host, "-f", "working.yaml", "-o", "json")
		if status != passes || strings.Contains(stdout, `"missingClusters"`) {
			t.Errorf("law C does not hold for %s: %s%s", host, stdout, stderr)
		}
	}
}

func (f *lawFeature) checkMistake(t *testing.T, part meshPart, m lawMistake) {
	t.Helper()
	working := lawMeshWith(f.requires + f.manifests)
	broken := lawMeshWith(f.requires + replacedOnce(t, f.manifests, m.right, m.wrong))

	status, report := part.diff(t, working, broken, recommendedCheck)
	if status == passes {
		t.Errorf("the break passes: %s", report)
	}
	checkSnapshot(t, status, recommendedCheck)
	if !f.deniesRequests {
		_, report = part.diff(t, lawMeshWith(f.requires), broken, recommendedCheck)
		m.adding.check(t, part, "law A", alarmingHeadline.MatchString(report), report)
	}
	status, report = part.diff(t, broken, working, recommendedCheck)
	m.repairing.check(t, part, "law B", status == passes, report)
}
