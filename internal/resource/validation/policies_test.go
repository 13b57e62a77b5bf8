package validation_test

import (
	"testing"

	extensionsv1alpha1 "istio.io/client-go/pkg/apis/extensions/v1alpha1"
	networkingv1alpha3 "istio.io/client-go/pkg/apis/networking/v1alpha3"
	securityv1 "istio.io/client-go/pkg/apis/security/v1"
	telemetryv1 "istio.io/client-go/pkg/apis/telemetry/v1"
)

func TestAuthentication(t *testing.T) {
	check(t, specOf[securityv1.PeerAuthentication](), "%s", "spec", rows{
		"portLevelMtls: {80: {}}":                                  "portLevelMtls",
		"portLevelMtls: {80: {}}, selector: {matchLabels: {a: b}}": valid,
		"portLevelMtls: {0: {}}, selector: {matchLabels: {a: b}}":  "portLevelMtls",
	})
	check(t, specOf[securityv1.RequestAuthentication](), "jwtRules: [{%s}]", "spec.jwtRules[0]", rows{
		"": itself,
		"issuer: a, jwksUri: 'https://localhost/keys'":                 valid,
		"issuer: a, jwksUri: localhost/keys":                           "jwksUri",
		"issuer: a, jwks: '{'":                                         "jwks",
		"issuer: a, fromHeaders: [{name: a}, {prefix: b}]":             "fromHeaders[1].name",
		"issuer: a, outputClaimToHeaders: [{claim: a}]":                "outputClaimToHeaders[0]",
		"issuer: a, outputClaimToHeaders: [{claim: a, header: 'a b'}]": "outputClaimToHeaders[0].header",
	})
}

func TestTelemetry(t *testing.T) {
	telemetry := specOf[telemetryv1.Telemetry]()
	check(t, telemetry, "tracing: [{%s}]", "spec.tracing[0]", rows{
		"providers: [{name: a}, {}]":         "providers[1].name",
		"randomSamplingPercentage: 100":      valid,
		"randomSamplingPercentage: 101":      "randomSamplingPercentage",
		"customTags: {a: {literal: {}}}":     "customTags.a.literal.value",
		"customTags: {a: {header: {}}}":      "customTags.a.header.name",
		"customTags: {a: {environment: {}}}": "customTags.a.environment.name",
	})
	check(t, telemetry, "metrics: [{overrides: [{%s}]}]", "spec.metrics[0].overrides[0]", rows{
		"tagOverrides: {a: {value: b}, c: {operation: REMOVE}}": valid,
		"tagOverrides: {a: {operation: UPSERT}}":                "tagOverrides.a",
		"tagOverrides: {a: {operation: REMOVE, value: b}}":      "tagOverrides.a",
		"match: {customMetric: ''}":                             "match.customMetric",
	})
}

func TestWasmPlugin(t *testing.T) {
	check(t, specOf[extensionsv1alpha1.WasmPlugin](), "%s", "spec", rows{
		"":                         "url",
		"url: 'oci://localhost/a'": valid,
		"url: localhost/a":         valid,
		"url: 'ftp://localhost/a'": "url",
		"url: a, sha256: abc":      "sha256",
		"url: a, vmConfig: {env: [{name: A}, {name: A}]}":                 "vmConfig.env[1].name",
		"url: a, vmConfig: {env: [{name: A, valueFrom: HOST, value: b}]}": "vmConfig.env[0].value",
	})
}

func TestEnvoyFilter(t *testing.T) {
	filter := specOf[networkingv1alpha3.EnvoyFilter]()
	check(t, filter, "configPatches: [{%s}]", "spec.configPatches[0]", rows{
		"":                            "applyTo",
		"applyTo: CLUSTER":            "patch",
		"applyTo: CLUSTER, patch: {}": "patch.operation",
		"applyTo: CLUSTER, patch: {operation: ADD}": "patch.value",
	})
	check(t, filter, "configPatches: [{patch: {operation: REMOVE}, applyTo: %s}]", "spec.configPatches[0].match", rows{
		"CLUSTER, match: {cluster: {}}":                                                     valid,
		"CLUSTER, match: {listener: {}}":                                                    itself,
		"HTTP_ROUTE, match: {cluster: {}}":                                                  itself,
		"CLUSTER, match: {proxy: {proxyVersion: '('}}":                                      "proxy.proxyVersion",
		"HTTP_FILTER, match: {listener: {filterChain: {filter: {}}}}":                       "listener.filterChain.filter.name",
		"HTTP_FILTER, match: {listener: {filterChain: {filter: {name: a, subFilter: {}}}}}": "listener.filterChain.filter.subFilter",
	})
}
