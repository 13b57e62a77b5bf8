package validation_test

import (
	"testing"

	securityv1 "istio.io/client-go/pkg/apis/security/v1"
)

var authorizationPolicy = specOf[securityv1.AuthorizationPolicy]()

func TestAuthorizationPolicy(t *testing.T) {
	check(t, authorizationPolicy, "%s", "spec", rows{
		"":                                       valid,
		"action: DENY":                           "rules",
		"action: CUSTOM, rules: [{}]":            "provider.name",
		"provider: {name: a}":                    "provider",
		"targetRefs: [{kind: Service, name: a}]": valid,
		"targetRefs: [{kind: Service, name: a}], selector: {}": itself,
		"targetRef: {kind: Pod, namespace: edge}":              "targetRef.name targetRef.namespace targetRef.kind",
		"rules: [{from: [{}], to: [{}]}]":                      "rules[0].from[0].source rules[0].to[0].operation",
	})
	check(t, authorizationPolicy, "action: CUSTOM, provider: {name: a}, rules: [{%s}]", "spec.rules[0]", rows{
		"from: [{source: {ipBlocks: [192.0.2.1]}}]":          valid,
		"from: [{source: {namespaces: [a]}}]":                "from[0].source.namespaces",
		"when: [{key: request.auth.principal, values: [a]}]": "when[0].key",
	})
}

func TestAuthorizationRule(t *testing.T) {
	check(t, authorizationPolicy, "rules: [{from: [{source: {%s}}]}]", "spec.rules[0].from[0].source", rows{
		"":                                      itself,
		"principals: [a, '']":                   "principals[1]",
		"remoteIpBlocks: [192.0.2.0/24, a]":     "remoteIpBlocks[1]",
		"serviceAccounts: [a, shop/a]":          valid,
		"serviceAccounts: [shop/*, a/b/c]":      "serviceAccounts[0] serviceAccounts[1]",
		"serviceAccounts: [a], namespaces: [b]": "serviceAccounts",
		"trustDomains: ['*.a', a/b, a*b]":       "trustDomains[1] trustDomains[2]",
	})
	check(t, authorizationPolicy, "rules: [{to: [{operation: {%s}}]}]", "spec.rules[0].to[0].operation", rows{
		"":                             itself,
		"methods: ['']":                "methods[0]",
		"ports: ['80', http, '65536']": "ports[1] ports[2]",
		"paths: [/a*, '/{*}/a/{**}']":  valid,
		"paths: ['/{**}/{*}']":         "paths[0]",
		"paths: ['/{id}']":             "paths[0]",
		"paths: ['/{*}/a*']":           "paths[0]",
	})
	check(t, authorizationPolicy, "rules: [{when: [{%s}]}]", "spec.rules[0].when[0]", rows{
		"key: 'request.headers[a]', values: [a]": valid,
		"values: [a]":                            "key",
		"key: source.ip":                         itself,
		"key: request.headers, values: [a]":      "key",
		"key: request.path, values: [a]":         "key",
		"key: source.ip, notValues: [a]":         "notValues[0]",
		"key: destination.port, values: [http]":  "values[0]",
	})
}
