package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// The release is enabled by a ConfigMap that is created outside Git.
func TestVerdictsWithMissingSwitch(t *testing.T) {
	const template = "chart/templates/all.yaml"
	ifEnabled := func(text string) string { return "{{ if .Values.enabled }}\n" + text + "{{ end }}" }
	off := storefront.with(repository{"route.yaml": "", "release.yaml": localRelease("shop/routes", "{kind: ConfigMap, name: absent}")}).
		with(chartWith("{enabled: false}", ifEnabled(storefront["route.yaml"])))
	invalid := off.with(repository{"chart/templates/app.yaml": ifEnabled(appWithService("shop/pay"))}).
		edited(t, template, "timeout: 10s", `timeout: {{ index (split "/" "10s/20s") 0 }}`) // split returns a map
	valid := invalid.edited(t, template, "(split ", "(splitList ")
	checkVerdicts(t, verdictCases{
		"release is deleted":       {[]repository{off, off.with(repository{"release.yaml": ""})}, breaks},
		"new timeout":              {[]repository{off, off.edited(t, template, "10s", "20s")}, passes},
		"wrong port":               {[]repository{off, off.edited(t, template, "number: 80", "number: 81")}, breaks},
		"default is turned off":    {[]repository{off.edited(t, "chart/values.yaml", "false", "true"), off}, breaks},
		"template stays invalid":   {[]repository{invalid, invalid.edited(t, template, ") 0", ") 1")}, passes},
		"template becomes invalid": {[]repository{valid, invalid}, noVerdict},
		"repair":                   {[]repository{valid, invalid, valid}, passes},
		"repair with a wrong port": {[]repository{valid, invalid, valid.edited(t, template, "number: 80", "number: 81")}, breaks},
	})
}

// The Gateway selects namespaces by label, and the route's Namespace is not in the repository.
func TestVerdictsWithUnknownNamespaceLabels(t *testing.T) {
	const listener = "{name: http, port: 80, protocol: HTTP, " +
		"allowedRoutes: {namespaces: {from: Selector, selector: {matchLabels: {shared: member}}}}}"
	base := repository{"shop.yaml": meshtest.Namespaces("edge") + appWithService("shop/web"), "route.yaml": strings.ReplaceAll(
		meshtest.Object("Gateway", "edge/shared", "gatewayClassName: istio", "listeners: ["+listener+"]")+
			meshtest.Object("HTTPRoute", "shop/web", "parentRefs: [{name: shared, namespace: edge}]",
				"rules: [{timeouts: {request: 10s}, backendRefs: [{name: web, port: 80}]}]"),
		"networking.istio.io", "gateway.networking.k8s.io")}
	checkVerdicts(t, verdictCases{
		"new timeout":  {[]repository{base, base.edited(t, "route.yaml", "10s", "20s")}, passes},
		"wrong port":   {[]repository{base, base.edited(t, "route.yaml", "web, port: 80", "web, port: 81")}, breaks},
		"new selector": {[]repository{base, base.edited(t, "route.yaml", "member", "other")}, breaks},
	})
}

// The repository has only a gateway and its redirect to HTTPS, so the other routes must be elsewhere.
func TestVerdictsWithRoutesElsewhere(t *testing.T) {
	const https = "{port: {number: 443, name: https, protocol: HTTPS}, hosts: ['*'], tls: {mode: SIMPLE, credentialName: tls}}"
	redirect := meshtest.Object("VirtualService", "edge/redirect", "hosts: ['*']", "gateways: [public]",
		"http: [{match: [{port: 80}], redirect: {scheme: https}}]")
	base := storefront.with(repository{"route.yaml": redirect}).
		edited(t, "edge.yaml", "servers: [", "servers: ["+https+", ").
		edited(t, "edge.yaml", "[{name: http, port: 80}", "[{name: https, port: 443}, {name: http, port: 80}")
	checkVerdicts(t, verdictCases{"redirect is deleted": {[]repository{base, base.with(repository{"route.yaml": ""})}, breaks}})
}

func TestLintAllowsForLabelsFromOperator(t *testing.T) {
	operator := repository{"operator.yaml": "{apiVersion: agents.example.com/v1, kind: Agent, metadata: {name: cart, namespace: shop}}"}
	extraLabel := storefront.edited(t, "cart.yaml", "selector: {app: cart}", "selector: {app: cart, example.com/type: agent}")
	for name, c := range map[string]struct {
		files   repository
		isError bool
	}{
		"without an operator": {extraLabel, true},
		"with an operator":    {extraLabel.with(operator), false},
		"with another value":  {extraLabel.edited(t, "cart.yaml", "cart, ex", "carts, ex").with(operator), true},
	} {
		if status, stdout, _ := run(t, "lint", "-f", c.files.write(t, t.TempDir())); (status == 1) != c.isError {
			t.Errorf("%s: exit code %d, want an error: %v\n%s", name, status, c.isError, stdout)
		}
	}
}
