package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestMisplacedPolicyField(t *testing.T) {
	const web, wiki = "{from: [{source: {namespaces: [shop]}}]}", "{from: [{source: {namespaces: [office]}}]}"
	const get = "to: [{operation: {methods: [GET]}}]"
	istio := func(spec ...string) string { return meshtest.Object("AuthorizationPolicy", "shop/cart", spec...) }
	rules := func(list ...string) string { return "rules: [" + strings.Join(list, ", ") + "]" }
	network := func(spec ...string) string {
		return meshtest.Object("NetworkPolicy", "shop/cart", append(spec, "podSelector: {}")...)
	}
	const inner = "{from: [{source: {namespaces: [shop]}, ports: ['80']}]}"
	wrong := istio(rules(web), get)
	cases := []lawCase{
		{name: "new rule", base: istio(rules(web)), head: istio(rules(web, wiki), get), want: breaks, pattern: `MA2035.*spec\.rules\[\]`},
		{name: "only edit", base: istio(rules(web)), head: wrong, want: breaks, pattern: "MA2035"},
		{name: "NetworkPolicy", head: network("ingress: [{}]", "ports: [{port: 8080}]"), want: breaks, pattern: `spec\.ingress\[\]`},
		{name: "other condition", base: istio(rules(web)), head: wrong, conditions: "lost", pattern: "no field spec.to"},
		{name: "older field", base: wrong, head: istio(rules(web, wiki), get)},
		{name: "older field in a moved rule", base: istio(rules(inner)), head: istio(rules(wiki, inner))},
		{name: "renamed", base: wrong, head: replacedOnce(t, wrong, "name: cart", "name: basket")},
		{name: "corrected", base: wrong, head: istio(rules(web))},
		{name: "newer field", base: istio(rules(web)), head: istio(rules(web), "hint: early"), absent: "MA2035"},
	}
	mesh := meshtest.Namespaces("shop") + appWithService("shop/cart")
	runLawCases(t, mesh, cases)
	m := outageMesh{T: t}
	for _, c := range cases {
		if c.conditions != "" {
			continue
		}
		base, head := m.file(mesh+c.base), m.file(mesh+c.head)
		saved := snapshotFile(t, base)
		m.expect(c.want, "", "diff", saved, head, "--fail-on", recommendedCheck)
		m.expect(c.want, "", "diff", base, head, "--on", saved, "--fail-on", recommendedCheck)
	}
}

// The API server drops the field, so a cluster cannot show whether it is new.
func TestMisplacedFieldOfADeployedPolicy(t *testing.T) {
	m := outageMesh{T: t}
	mesh := meshtest.Namespaces("shop") + appWithService("shop/cart")
	policy := meshtest.Object("AuthorizationPolicy", "shop/cart", "rules: [{}]")
	deployed := replacedOnce(t, policy, "metadata: {", "metadata: {creationTimestamp: '2024-01-01T00:00:00Z', ")
	written := replacedOnce(t, policy, "rules: [{}]", "rules: [{}], to: []")
	m.expect(passes, "", "diff", m.file(mesh+deployed), m.file(mesh+written+appWithService("shop/web")), "--fail-on", recommendedCheck)
}
