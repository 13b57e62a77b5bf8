package wds_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

// The clients of the tests below, by name. The mesh's trust domain is corp.example, and old.example is its alias.
var clients = map[string]string{
	"own": "spiffe://corp.example/ns/shop/sa/web", "alias": "spiffe://old.example/ns/shop/sa/web",
	"partner": "spiffe://partner.example/ns/shop/sa/web", "plaintext": "",
}

// allowedClients lists the clients that can connect to port 8080 of a pod in the namespace shop.
func allowedClients(t *testing.T, version, policies string) string {
	t.Helper()
	const pod = `
---
{apiVersion: v1, kind: Pod, metadata: {name: cart, namespace: shop, labels: {app: cart}},
  spec: {containers: [{name: app, image: cart}]}, status: {phase: Running, podIP: 10.0.0.1, podIPs: [{ip: 10.0.0.1}]}}
`
	snap := meshtest.Load(t, meshtest.Namespace("shop", "istio.io/dataplane-mode: ambient")+pod+policies+
		meshtest.MeshConfig("trustDomain: corp.example, trustDomainAliases: [old.example]"))[0]
	snap.Overrides.IstioVersion = version
	snap.Overrides.Env = map[string]string{"PILOT_ENABLE_AMBIENT": "true"}
	config := wds.Of(mesh.New(snap).Views[0])
	destination := netip.MustParseAddrPort("10.0.0.1:8080")
	applied := config.PoliciesFor(config.WorkloadAt(destination.Addr()))
	var allowed []string
	for name, identity := range clients {
		if wds.Authorize(applied, wds.Connection{Identity: identity, Destination: destination}).Allowed {
			allowed = append(allowed, name)
		}
	}
	slices.Sort(allowed)
	return strings.Join(allowed, " ")
}

const everyone = "alias own partner plaintext"

// The expected values follow handleRule in Istio's ambient/authorization.go, and ztunnel's src/rbac.rs, at 1.32.0 and 1.32.2.
func TestRulesByRelease(t *testing.T) {
	const web, partner = "cluster.local/ns/shop/sa/web", "partner.example/ns/shop/sa/web"
	from := func(source string) string { return "from: [{source: {" + source + "}}]" }
	for _, c := range []struct{ action, rule, before, after string }{
		{"ALLOW", from("principals: [" + web + "]"), "", "alias own"},
		{"DENY", "when: [{key: source.principal, values: [old.example/ns/shop/sa/web]}]", "own partner plaintext", "partner plaintext"},
		{"ALLOW", from("trustDomains: [corp.example]"), "", "alias own"},
		{"ALLOW", from("trustDomains: ['part*']"), "", "partner"},
		{"ALLOW", from("trustDomains: ['*']"), "", "alias own partner"},
		{"DENY", from("notTrustDomains: [old.example]"), everyone, "alias own"},
		{"ALLOW", "when: [{key: source.trustDomain, values: [partner.example]}]", "", "partner"},
		{"ALLOW", from("trustDomains: [corp.example], principals: [" + web + ", " + partner + "]"), "partner", "alias own"},
		// ztunnel cannot enforce these trust domains.
		{"ALLOW", from("trustDomains: ['*.example']"), "", ""},
		{"ALLOW", from("trustDomains: [corp.example], principals: ['*/sa/web']"), "alias own partner", ""},
		{"DENY", from("trustDomains: ['*.other']"), everyone, "plaintext"},
		{"DENY", from("trustDomains: [corp.example], principals: [" + partner + "]"), "alias own plaintext", "alias own plaintext"},
		{"DENY", from("notTrustDomains: ['*.example']"), everyone, ""},
		{"DENY", "when: [{key: source.trustDomain, notValues: ['*.example', partner.example]}]", everyone, "partner"},
		// ztunnel cannot evaluate HTTP fields.
		{"DENY", "to: [{operation: {paths: [/admin]}}]", everyone, ""},
		{"DENY", "to: [{operation: {paths: [/admin], ports: ['9090']}}]", everyone, everyone},
		{"DENY", from("principals: ["+partner+"]") + ", to: [{operation: {methods: [POST]}}]", everyone, "alias own plaintext"},
		{"ALLOW", "to: [{operation: {paths: [/admin]}}]", "", ""},
	} {
		policy := meshtest.Object("AuthorizationPolicy", "shop/a", "action: "+c.action, "rules: [{"+c.rule+"}]")
		for version, want := range map[string]string{"1.32.0": c.before, "1.32.2": c.after} {
			if got := allowedClients(t, version, policy); got != want {
				t.Errorf("%s %s in Istio %s: got %q, want %q", c.action, c.rule, version, got, want)
			}
		}
	}
}

// The expected values follow the release notes ambient-authz-empty-selector and ambient-peerauth-inherited-strict-fail-open.
func TestSelectorsAndInheritedModes(t *testing.T) {
	const authenticated = "alias own partner"
	mode := func(name string, spec ...string) string { return meshtest.Object("PeerAuthentication", name, spec...) }
	strictMesh := mode("istio-system/default", "mtls: {mode: STRICT}")
	port := func(setting string) string {
		return mode("shop/cart", "selector: {matchLabels: {app: cart}}", "portLevelMtls: {"+setting+"}")
	}
	for name, c := range map[string]struct{ policies, before, after string }{
		"namespace policy":  {meshtest.Object("AuthorizationPolicy", "shop/a", "selector: {}"), everyone, ""},
		"mesh policy":       {meshtest.Object("AuthorizationPolicy", "istio-system/a", "selector: {}"), everyone, ""},
		"STRICT mesh":       {mode("istio-system/default", "selector: {}", "mtls: {mode: STRICT}"), everyone, authenticated},
		"UNSET namespace":   {strictMesh + mode("shop/default", "mtls: {}") + port("'9090': {mode: PERMISSIVE}"), everyone, authenticated},
		"DISABLE on a port": {strictMesh + port("'8080': {mode: DISABLE}"), authenticated, everyone},
	} {
		for version, want := range map[string]string{"1.31.5": c.before, "1.31.6": c.after} {
			if got := allowedClients(t, version, c.policies); got != want {
				t.Errorf("%s in Istio %s: got %q, want %q", name, version, got, want)
			}
		}
	}
}
