package plugin_test

import (
	"cmp"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// lawCase is a change of the manifests that are added to lawMesh.
type lawCase struct {
	name, base, head string
	part             meshPart
	conditions       string // empty: recommendedCheck
	want             int
	pattern, absent  string
	flags            []string
}

func runLawCases(t *testing.T, mesh string, cases []lawCase) {
	t.Helper()
	t.Chdir(t.TempDir())
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			status, report := c.part.diff(t, mesh+c.base, mesh+c.head, cmp.Or(c.conditions, recommendedCheck), c.flags...)
			isUnwanted := c.absent != "" && strings.Contains(report, c.absent)
			if status != c.want || isUnwanted || !regexp.MustCompile(c.pattern).MatchString(report) {
				t.Errorf("exit code %d, want %d with %q and without %q: %s", status, c.want, c.pattern, c.absent, report)
			}
			checkSnapshot(t, status, cmp.Or(c.conditions, recommendedCheck))
		})
	}
}

// The expected results follow from Istio's AuthorizationPolicy reference.
func TestOnlyWiderPoliciesPassWithoutPods(t *testing.T) {
	policy := func(spec ...string) string { return meshtest.Object("AuthorizationPolicy", "shop/edited", spec...) }
	from := func(source string) string { return "rules: [{from: [{source: {" + source + "}}]}]" }
	one, two := from("namespaces: [shop]"), from("namespaces: [shop, office]")
	const deny, cart = "action: DENY", "selector: {matchLabels: {app: cart}}"
	closed := meshtest.Object("AuthorizationPolicy", "shop/closed")
	meshWide := meshtest.Object("AuthorizationPolicy", "istio-system/closed")
	dryRun := func(object string) string { return meshtest.Annotated(object, "istio.io/dry-run: 'true'") }
	otherRevision := replacedOnce(t, closed, "metadata: {", "metadata: {labels: {istio.io/rev: next}, ")
	cases := []lawCase{
		{name: "covered in its namespace", base: closed, head: closed + policy(cart, one)},
		{name: "covered in the mesh", base: meshWide, head: meshWide + policy(one)},
		{name: "DENY deleted", base: policy(deny, one)},
		{name: "DENY shortened", base: policy(deny, two), head: policy(deny, one)},
		{name: "admitted", base: policy(one), head: policy(two), conditions: "admitted", want: noVerdict, pattern: "only allow more"},
		{name: "DENY extended", base: policy(deny, one), head: policy(deny, two), want: noVerdict},
		{name: "DENY becomes ALLOW", base: policy(deny, one), head: policy(one), want: noVerdict},
		{name: "ALLOW deleted", base: policy(one), want: noVerdict},
		{name: "wider selector", base: policy(cart, one), head: policy(two), want: noVerdict},
		{name: "partly covered", base: policyFeature, head: policyFeature + policy(one), want: noVerdict},
		{name: "covered by a dry run", base: dryRun(closed), head: dryRun(closed) + policy(one), want: noVerdict},
		{name: "covered in another revision", base: otherRevision, head: otherRevision + policy(one), want: noVerdict},
		{name: "dry run widened and enforced", base: dryRun(policy(one)), head: policy(two), want: noVerdict},
		{name: "dry run enforced", base: ingressFeature + dryRun(policy(one)), head: ingressFeature + policy(one), want: noVerdict},
		{name: "more exclusions", base: policy(from("notNamespaces: [a]")), head: policy(from("notNamespaces: [a, b]")), want: noVerdict},
		{name: "new field", base: policy(one), head: policy(from("namespaces: [shop], ipBlocks: [10.0.0.0/8]")), want: noVerdict},
		{name: "new peer", base: policy(one), head: policy(from("namespaces: [shop]}}, {source: {principals: ['*/sa/job']"))},
		{
			name: "new peer of a DENY rule", base: policy(deny, one), want: noVerdict,
			head: policy(deny, from("namespaces: [shop]}}, {source: {principals: ['*/sa/job']")),
		},
		{name: "replaced peer", base: policy(one), head: policy(from("namespaces: [office]")), want: noVerdict},
		{
			name: "new HTTP entry", base: policy(one), want: noVerdict,
			head: policy("rules: [{from: [{source: {namespaces: [shop]}}, {source: {requestPrincipals: ['*']}}]}]"),
		},
	}
	runLawCases(t, noWorkloads.of(lawMesh), cases)
}

func TestOnlyCorrectedGatewaysPass(t *testing.T) {
	with := func(gateways string) string {
		return replacedOnce(t, ingressFeature, "gateways: [edge/public], ", gateways)
	}
	misnamed := with("gateways: [public], ")
	client := replacedOnce(t, meshtest.Workload{Name: "shop/caller"}.String(),
		"image: app", "image: app, env: [{name: BACKEND_URL, value: 'http://www.example.com'}]")
	runLawCases(t, lawMesh, []lawCase{
		{name: "known client", base: with("") + client, head: ingressFeature + client, want: breaks},
		{name: "mesh was listed", base: with("gateways: [mesh], "), head: ingressFeature, want: breaks},
		{name: "missing Gateway", base: with(""), head: with("gateways: [partners/outer], "), want: breaks},
		{
			name: "Gateway for other hosts", base: with(""), head: replacedOnce(t, ingressFeature, "*.example.com", "*.example.org"),
			conditions: "lost", want: breaks,
		},
		{name: "the old Gateway might exist", base: with("gateways: [edge/internal], "), head: ingressFeature, part: istioOnly, want: noVerdict},
		{name: "the new Gateway might not", base: misnamed, head: with("gateways: [partners/outer], "), part: istioOnly, want: noVerdict},
		{name: "the host changes too", base: misnamed, head: replacedOnce(t, ingressFeature, "www.", "new."), part: istioOnly, want: noVerdict},
	})
}

// The old Gateway might exist in the cluster, so a route that the new Gateway does not serve can lose its clients.
func TestCorrectedGatewayMustServeTheRoute(t *testing.T) {
	moved := func(name, old, replacement string, want int) lawCase {
		head := replacedOnce(t, ingressFeature, old, replacement)
		return lawCase{name: name, base: replacedOnce(t, head, "edge/public", "infra/public"), head: head, want: want}
	}
	const host = "www.example.com"
	runLawCases(t, lawMesh, []lawCase{
		moved("other host", "*.example.com", "*.example.org", noVerdict),
		moved("other namespace", "*.example.com", "./*.example.com", noVerdict),
		moved("own namespace", "*.example.com", "shop/*.example.com", passes),
		moved("other protocol", "protocol: HTTP", "protocol: TCP", noVerdict),
		moved("not exported", "gateways:", "exportTo: [.], gateways:", noVerdict),
		moved("one of two hosts", host, host+"', 'www.example.org", noVerdict),
		moved("also a Service's host", host, host+"', 'web", passes),
		{
			name: "forgotten Gateway for another namespace", base: replacedOnce(t, ingressFeature, "gateways: [edge/public], ", ""),
			head: replacedOnce(t, ingressFeature, "*.example.com", "office/*.example.com"), conditions: "lost", want: breaks,
		},
	})
}

func TestNewEgressRouteThroughUnknownGateway(t *testing.T) {
	// Without its Namespace, the input might have only some of the Gateways in infra.
	other := strings.NewReplacer(", api.bank.example", "", "namespace: edge", "namespace: infra").Replace(egressGateway)
	through := func(gateway string) string {
		return strings.ReplaceAll(replacedOnce(t, egressFeature, egressGateway, ""), "edge/outbound", gateway)
	}
	hop := func(name, gateway, destination string) string {
		return meshtest.Object("VirtualService", name, "hosts: [api.bank.example]", "gateways: ["+gateway+"]",
			"tls: ["+egressHop(gateway, destination)+"]")
	}
	unknown := through("infra/partners")
	split := egressEntry + hop("shop/in", "mesh", "egress.edge.svc.cluster.local") + hop("shop/out", "infra/partners", "api.bank.example")
	const quiet, rule = "^No new failures", "[MA1027]"
	runLawCases(t, lawMesh, []lawCase{{name: "first Gateway", head: unknown, pattern: quiet}})
	runLawCases(t, lawMesh+meshtest.Namespaces("infra")+other, []lawCase{{name: "whole namespace", head: unknown, want: breaks}})
	runLawCases(t, lawMesh+other, []lawCase{
		{name: "second Gateway", head: unknown, pattern: quiet, absent: rule},
		{name: "no workloads", head: unknown, part: noWorkloads, pattern: quiet, absent: rule},
		{name: "two VirtualServices", head: split, pattern: quiet, absent: rule},
		{name: "mistyped", head: through("infra/outbond"), want: breaks, pattern: "MA1027", flags: []string{"--all"}},
		{name: "typo is named", head: through("infra/outbond"), want: breaks, pattern: `outbond not found.*Did you mean infra/outbound\?`},
		{name: "no namespace", head: through("outbound"), want: breaks, pattern: "MA1027", flags: []string{"--all"}},
		{name: "not exported", head: replacedOnce(t, unknown, "gateways: [mesh, ", "exportTo: [.], gateways: [mesh, "), want: breaks},
		{
			name: "entry not exported", head: replacedOnce(t, unknown, "resolution: DNS", "resolution: DNS, exportTo: [.]"),
			want: breaks, pattern: "detail: ServiceEntry shop/bank.*not exported to namespace edge",
		},
		{name: "entry exported", head: replacedOnce(t, unknown, "resolution: DNS", "resolution: DNS, exportTo: [., edge]"), pattern: quiet},
		{name: "unrelated Gateway", head: through("infra/outbound") + publicRoute("shop/site", "*", "web"), want: breaks},
	})
	write(t, "mesh.yaml", lawMesh+other+unknown)
	status, stdout, stderr := run(t, "lint", "-f", "mesh.yaml")
	if status != passes || strings.Contains(stdout, rule) || !strings.Contains(stdout, "infra/partners is not in the input") {
		t.Errorf("lint must be inconclusive:\n%s%s", stdout, stderr)
	}
}

func TestAdviceForHTTPHostThatTheGatewayLacks(t *testing.T) {
	plaintext := strings.NewReplacer("443", "80", "name: tls", "name: http", "protocol: TLS", "protocol: HTTP", "tls: [", "http: [",
		"tls: {mode: PASSTHROUGH}, ", "", ", sniHosts: [api.bank.example]", "")
	broken := plaintext.Replace(replacedOnce(t, egressFeature, "maps.example, api.bank.example", "maps.example"))
	const advice = "no host of Gateway edge/outbound"
	runLawCases(t, plaintext.Replace(lawMesh), []lawCase{
		{name: "real clients", head: broken, want: breaks, pattern: "Next: Add api.bank.example to the hosts of Gateway edge/outbound"},
		{name: "assumed clients", head: broken, part: noWorkloads, want: noVerdict, pattern: advice},
	})
}

func TestForgottenGatewaysWithObservedClient(t *testing.T) {
	t.Chdir(t.TempDir())
	base := lawMesh + replacedOnce(t, ingressFeature, "gateways: [edge/public], ", "")
	for _, client := range []string{"cart", "absent"} {
		write(t, "traffic.csv", "namespace,workload,host\nshop,"+client+",www.example.com\n")
		status, report := everything.diff(t, base, lawMesh+ingressFeature, recommendedCheck, "--traffic", "traffic.csv")
		if status == passes {
			t.Errorf("the change passes for client %s: %s", client, report)
		}
	}
}

func TestEgressGatewayChanges(t *testing.T) {
	const warning = `^WARNING: requests to api.bank.example will bypass the egress gateway \(base\.yaml\)\.[^:]*` +
		`Cause: VirtualService shop/bank removed`
	broken := replacedOnce(t, egressFeature, "maps.example, api.bank.example", "maps.example")
	direct := egressEntry + egressGateway
	elsewhere := strings.ReplaceAll(replacedOnce(t, egressFeature, egressGateway, ""), "edge/outbound", "infra/outbound")
	wiki := meshtest.Workload{Name: "office/wiki"}.String()
	runLawCases(t, lawMesh, []lawCase{
		{name: "bypass", base: egressFeature, head: direct + canaryFeature, pattern: warning},
		{name: "assumed bypass", base: egressFeature, head: direct + canaryFeature, part: noWorkloads, pattern: warning},
		{name: "rerouted", base: egressFeature, head: direct, conditions: "rerouted", want: breaks},
		{name: "assumed rerouted", base: egressFeature, head: direct, part: noWorkloads, conditions: "rerouted", want: noVerdict},
		{name: "new hop", base: direct, head: egressFeature, conditions: "lost,unreachable,rerouted,admitted", pattern: "^No new failures"},
		{name: "Gateway of another repository", base: elsewhere, head: elsewhere + strings.ReplaceAll(elsewhere, "bank", "post")},
		{name: "broken", head: broken, want: breaks},
		{name: "assumed broken", head: broken, part: noWorkloads, want: noVerdict, pattern: `Next: Correct .* Gateway edge/outbound.* --on`},
		{name: "not checked", head: broken, part: noWorkloads, conditions: "lost", pattern: "^WARNING"},
		{name: "already broken", base: broken, head: broken + canaryFeature, part: noWorkloads, pattern: "^No new failures"},
	})
	runLawCases(t, noWorkloads.of(lawMesh)+wiki, []lawCase{{name: "real clients lack the route", head: broken, want: noVerdict}})
	runLawCases(t, replacedOnce(t, lawMesh, "REGISTRY_ONLY", "ALLOW_ANY"), []lawCase{
		{name: "other clients pass through", head: broken, conditions: "unreachable", want: breaks},
		{name: "bypass as passthrough", base: egressFeature, conditions: "rerouted", want: breaks, pattern: "will bypass the egress gateway"},
	})
}

func TestHeadlessPortBecomesHTTP(t *testing.T) {
	service := func(name, address string) string {
		return meshtest.Object("Service", "shop/peers", address, "selector: {app: cart}", "ports: [{name: "+name+", port: 7400}]")
	}
	const headless, warning = "clusterIP: None", "lose mutual TLS"
	runLawCases(t, replacedOnce(t, lawMesh, "REGISTRY_ONLY", "ALLOW_ANY"), []lawCase{
		{name: "cluster IP", base: service("tcp", ""), head: service("grpc", ""), absent: warning},
		{name: "to TCP", base: service("grpc", headless), head: service("tcp", headless), absent: warning},
		{name: "no workloads", base: service("tcp", headless), head: service("grpc", headless), part: noWorkloads, pattern: warning},
		{name: "to HTTP", base: service("tcp", headless), head: service("grpc", headless), pattern: warning},
	})
	write(t, "mesh.yaml", lawMesh+service("grpc", headless))
	status, stdout, stderr := run(t, "explain", "shop/web", "grpc://cart.shop.pod:7400/store.Index/Get", "-f", "mesh.yaml")
	if status != breaks || !strings.Contains(stdout, "Service shop/peers") {
		t.Errorf("explain does not name the Service:\n%s%s", stdout, stderr)
	}
}

func TestGatewayWithoutSelector(t *testing.T) {
	working := replacedOnce(t, ingressFeature, "selector: {app: ingress}, ", "")
	broken := replacedOnce(t, working, "www.", "new.")
	denyAll := meshtest.Object("EnvoyFilter", "shop/deny", "configPatches: [{applyTo: HTTP_FILTER, match: {context: SIDECAR_INBOUND}, "+
		"patch: {operation: INSERT_FIRST, value: {name: deny, typed_config: "+
		"{'@type': type.googleapis.com/envoy.extensions.filters.http.rbac.v3.RBAC, rules: {action: ALLOW}}}}}]")
	runLawCases(t, istioOnly.of(lawMesh), []lawCase{
		{name: "filter for unknown pods", base: working, head: working + denyAll, want: noVerdict},
		{name: "added", head: working},
		{name: "harmless", base: working, head: replacedOnce(t, working, "10s", "20s")},
		{name: "broken", base: working, head: broken, want: breaks},
		{name: "gains an unusual selector", base: working, head: ingressFeature, want: noVerdict},
	})
}

// Release 22c0f8b6 wrote these entries with --accept.
func TestEarlierAcceptancesOfUnknownPods(t *testing.T) {
	t.Chdir(t.TempDir())
	route := replacedOnce(t, ingressFeature, "selector: {app: ingress}, ", "")
	const gateway, policy = "{name: Gateway/edge/public, digest: d6ce850e}", "{name: AuthorizationPolicy/shop/cart, digest: bc95ad67}"
	for _, c := range []struct {
		entry, base, head string
		want              int
	}{
		{gateway, route, replacedOnce(t, route, "www.", "new."), passes},
		{gateway, route, replacedOnce(t, route, "www.", "other."), breaks},
		{policy, replacedOnce(t, policyFeature, ", POST", ""), policyFeature, passes},
	} {
		file := "apiVersion: mesh-audit/v1alpha1\nkind: AcceptedChange\nreason: Reviewed\nunanalyzed: [" + c.entry + "]\n"
		repository{"reviewed.yaml": file}.write(t, "accepted")
		status, report := istioOnly.diff(t, lawMesh+c.base, lawMesh+c.head, "lost,admitted", "--accepted", "accepted")
		if status != c.want {
			t.Errorf("%s: exit code %d, want %d: %s", c.entry, status, c.want, report)
		}
	}
}

func TestAdviceForChanges(t *testing.T) {
	newPods := meshtest.Workload{Name: "shop/cart-v3", Ports: "{containerPort: 8080}"}.String()
	runLawCases(t, lawMesh, []lawCase{
		{
			name: "renamed Gateway", base: ingressFeature, head: strings.ReplaceAll(ingressFeature, "public", "outer"),
			pattern: `1\. apply Gateway edge/outer 2\. apply VirtualService shop/site 3\. delete Gateway edge/public`, flags: []string{"--all"},
		},
		{ // istiod ignores one of two TLS servers with the same host
			name: "renamed TLS Gateway", base: egressFeature, head: strings.ReplaceAll(egressFeature, "outbound", "outer"),
			pattern: "No safe order was found", absent: "Suggested order", flags: []string{"--all"},
		},
		{
			name: "pods before their route", head: newPods + replacedOnce(t, canaryFeature, "v2", "v3"),
			pattern: `apply Deployment shop/cart-v3.* 3\. apply VirtualService shop/cart`, flags: []string{"--all"},
		},
		{
			name: "fix without workloads", head: meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [edge/*]}]"), part: noWorkloads,
			want: noVerdict, pattern: `Next: Import these hosts in Sidecar shop/default.* --on`,
		},
	})
}
