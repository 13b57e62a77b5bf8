package authz_test

import (
	"testing"

	meshconfig "istio.io/api/mesh/v1alpha1"
	security "istio.io/api/security/v1beta1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/resource/authz"
)

// The expected values follow Istio's reference for AuthorizationPolicy, and its guide to trust domain migration.
func TestClient(t *testing.T) {
	mesh := &meshconfig.MeshConfig{TrustDomain: "corp.example", TrustDomainAliases: []string{"old.example"}}
	const own, foreign = "spiffe://corp.example/ns/shop/sa/web", "other.example/ns/shop/sa/web"
	for _, c := range []struct {
		client, policyNamespace, rule string
		fits, isExcluded              bool
	}{
		{own, "pay", `{}`, true, false},
		{own, "pay", `from: [{source: {principals: [corp.example/ns/shop/sa/web]}}]`, true, false},
		{own, "pay", `from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]`, true, false},
		{own, "pay", `from: [{source: {principals: [old.example/ns/shop/sa/*]}}]`, true, false},
		{own, "pay", `from: [{source: {principals: ["*/ns/shop/sa/web"]}}]`, true, false},
		{own, "pay", `from: [{source: {principals: [corp.example/ns/shop/*]}}]`, true, false},
		{own, "pay", `from: [{source: {principals: [cluster.local/ns/shop/*]}}]`, false, false},
		{own, "pay", `from: [{source: {principals: [other.example/ns/shop/sa/web]}}]`, false, false},
		{own, "pay", `from: [{source: {namespaces: [shop], notPrincipals: [old.example/ns/shop/sa/web]}}]`, false, true},
		{own, "pay", `from: [{source: {serviceAccounts: [shop/web]}}]`, true, false},
		{own, "pay", `from: [{source: {serviceAccounts: [web]}}]`, false, false},
		{own, "shop", `from: [{source: {serviceAccounts: [web]}}]`, true, false},
		{own, "pay", `from: [{source: {notServiceAccounts: [web]}}]`, true, false},
		{own, "shop", `from: [{source: {notServiceAccounts: [web]}}]`, false, true},
		{own, "pay", `from: [{source: {notNamespaces: [sh*]}}, {source: {namespaces: [shop]}}]`, true, true},
		{own, "pay", `from: [{source: {trustDomains: [old.example]}}]`, true, false},
		{own, "pay", `when: [{key: source.principal, notValues: [cluster.local/ns/shop/sa/web]}]`, true, true},
		{own, "pay", `when: [{key: "request.headers[team]", notValues: [shop]}]`, true, false},
		{"old.example/ns/shop/sa/web", "pay", `from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]`, true, false},
		{foreign, "pay", `from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]`, false, false},
		{foreign, "pay", `from: [{source: {notTrustDomains: [corp.example]}}]`, true, false},
	} {
		rule := &security.Rule{}
		if err := yaml.Unmarshal([]byte(c.rule), rule); err != nil {
			t.Fatal(err)
		}
		client := authz.Parse(mesh, c.client)
		fits, isExcluded := client.FitsRule(rule, c.policyNamespace), client.IsExcludedBy(rule, c.policyNamespace)
		if fits != c.fits || isExcluded != c.isExcluded {
			t.Errorf("%s in %s, for %s: fits %t, excluded %t; want %t, %t",
				c.rule, c.policyNamespace, c.client, fits, isExcluded, c.fits, c.isExcluded)
		}
	}
}
