package verdict

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// istiod has no proxy, so it fetches keys without mTLS or an identity (istio/istio#40553).
func TestIstiodFetchesTheKeys(t *testing.T) {
	t.Chdir(t.TempDir())
	const operator = "---\napiVersion: install.istio.io/v1alpha1\nkind: IstioOperator\nmetadata: {name: mesh, namespace: istio-system}\n"
	const installed = operator + "spec: {profile: minimal}\n"
	const byProxies = operator + "spec: {profile: minimal, values: {pilot: {env: {PILOT_JWT_ENABLE_REMOTE_JWKS: envoy}}}}\n"
	authentication := func(rule string) string {
		return meshtest.Object("RequestAuthentication", "front/jwt", "selector: {matchLabels: {app: web}}", "jwtRules: [{"+rule+"}]")
	}
	keys := authentication("issuer: id, jwksUri: 'http://cart.shop.svc.cluster.local/keys'")
	short := authentication("issuer: id, jwksUri: 'http://cart.shop:80/keys'")
	discovered := authentication("issuer: 'http://cart.shop.svc'")
	external := authentication("issuer: id, jwksUri: 'https://id.example.com/keys'")
	unused := strings.Replace(keys, "app: web", "app: none", 1)
	renamed := strings.Replace(keys, "name: jwt", "name: tokens", 1)
	strict := meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}")
	exception := meshtest.Object("PeerAuthentication", "shop/cart", "selector: {matchLabels: {app: cart}}",
		"portLevelMtls: {'80': {mode: PERMISSIVE}}")
	allow := func(rule string) string {
		return meshtest.Object("AuthorizationPolicy", "shop/allow", "rules: [{from: [{source: {principals: ['*']}}]}, "+rule+"]")
	}
	admit := func(namespace string) string {
		return meshtest.Object("NetworkPolicy", "shop/admit", "podSelector: {}", "ingress: [{from: [{namespaceSelector: {matchExpressions: "+
			"[{key: kubernetes.io/metadata.name, operator: In, values: [shop, front, "+namespace+"]}]}}]}]")
	}
	entry := meshtest.Object("ServiceEntry", "front/id", "hosts: [id.example.com], resolution: DNS",
		"ports: [{name: tls, number: 443, protocol: TLS}]")
	ambient := strings.Replace(shop, "istio-injection: enabled", meshtest.Ambient, 1)

	// The input does not show whether istiod's namespace has this label.
	byLabel := meshtest.Object("NetworkPolicy", "shop/admit", "podSelector: {}",
		"ingress: [{from: [{namespaceSelector: {matchLabels: {istio-injection: enabled}}}]}]")
	base := shop + installed + keys
	checkSummary(t, "NetworkPolicy by label", string(compareTexts(t, base, base+byLabel, "lost").Result), "incomplete")

	check := func(name, base, head string, fails bool) {
		files{"old.yaml": base, "new.yaml": head}.write(t)
		r := settings.Request{NoFile: true}
		r.Sides.Base, r.Sides.Head = "old.yaml", "new.yaml"
		r.FailOn = []string{"lost", "unreachable"}
		outcome, err := runPlan(t, r, PlanOptions{})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		checkSummary(t, name, summarize(outcome, nil), map[bool]string{true: "failed", false: "passed"}[fails])
		hasFinding := slices.ContainsFunc(outcome.Checks[0].Report.Findings.New, func(f result.Finding) bool { return f.Rule == "MA1032" })
		if hasFinding != fails && !strings.Contains(head, renamed) {
			t.Errorf("%s: MA1032 is new: %t", name, hasFinding)
		}
	}
	for name, c := range map[string]struct {
		base, head string
		fails      bool
	}{
		"STRICT":                       {keys, keys + strict, true},
		"short name":                   {short, short + strict, true},
		"OpenID discovery":             {discovered, discovered + strict, true},
		"exception for the port":       {keys, keys + strict + exception, false},
		"external keys":                {external, external + strict + entry, false},
		"no selected proxy":            {unused, unused + strict, false},
		"policy for another path":      {keys, keys + allow("{to: [{operation: {paths: [/health]}}]}"), true},
		"policy for the path":          {keys, keys + allow("{to: [{operation: {paths: [/keys]}}]}"), false},
		"NetworkPolicy without istiod": {keys, keys + admit("other"), true},
		"NetworkPolicy with istiod":    {keys, keys + admit("istio-system"), false},
		"new working URL":              {"", keys, false},
		"new blocked URL":              {strict, strict + keys, true},
		"move to a blocked URL":        {strict + external, strict + keys, true},
		"rename while blocked":         {strict + keys, strict + renamed, false},
		"rename and STRICT":            {keys, strict + renamed, true},
	} {
		check(name, shop+c.base, shop+c.head, c.fails)
		check(name+", with istiod's pod", shop+installed+c.base, shop+installed+c.head, c.fails)
	}
	check("ambient server", ambient+keys, ambient+keys+strict, true)
	check("proxies fetch", shop+byProxies+keys, shop+byProxies+keys+strict, false)
	check("istiod starts to fetch", shop+byProxies+keys+strict, shop+installed+keys+strict, true)
}
