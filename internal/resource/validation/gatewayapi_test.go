package validation_test

import (
	"testing"

	gw "sigs.k8s.io/gateway-api/apis/v1"
)

func TestGatewayAPIListeners(t *testing.T) {
	check(t, specOf[gw.Gateway](), "gatewayClassName: istio, listeners: [%s]", "spec.listeners", rows{
		"{name: a, port: 80, protocol: HTTP, hostname: '*.a.com'}": valid,
		"":   itself,
		"{}": "[0].name [0].port [0].protocol",
		"{name: a, port: 80, protocol: HTTP, hostname: '*'}":                       "[0].hostname",
		"{name: a, port: 443, protocol: TLS, tls: {mode: SIMPLE}}":                 "[0].tls.mode",
		"{name: a, port: 80, protocol: HTTP}, {name: a, port: 81, protocol: HTTP}": "[1].name",
	})
}

func TestGatewayAPIRoutes(t *testing.T) {
	const replacePrefix = "{path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}"
	route := specOf[gw.HTTPRoute]()
	check(t, specOf[gw.TCPRoute](), "%s", "spec", rows{"": "rules", "rules: [{backendRefs: [{name: a, port: 1}]}]": valid})
	check(t, route, "rules: [{%s}]", "spec.rules[0]", rows{
		"matches: [{path: {value: api}}]":                          "matches[0].path.value",
		"matches: [{path: {type: RegularExpression, value: api}}]": valid,
		"matches: [{method: GET}, {method: get}]":                  "matches[1].method",
		"matches: [{headers: [{name: ':path', value: a}]}]":        "matches[0].headers[0].name",
		"backendRefs: [{name: a, port: 80, weight: 1000001}]":      "backendRefs[0].weight",
		"timeouts: {request: 1.5s}":                                "timeouts.request",
		"timeouts: {request: 1s, backendRequest: 2s}":              "timeouts.backendRequest",
		"timeouts: {request: 0s, backendRequest: 2s}":              valid,
		"filters: [{type: Rewrite}]":                               "filters[0].type",
		"filters: [{type: URLRewrite}]":                            "filters[0].urlRewrite",
	})
	check(t, route, "rules: [{filters: [{type: RequestRedirect, requestRedirect: {}}], %s}]", "spec.rules[0]", rows{
		"":                                   valid,
		"backendRefs: [{name: a, port: 80}]": "backendRefs",
	})
	for _, filter := range []string{"type: URLRewrite, urlRewrite: ", "type: RequestRedirect, requestRedirect: "} {
		check(t, route, "rules: [{filters: [{"+filter+replacePrefix+"}], %s}]", "spec.rules[0]", rows{
			"":                               valid,
			"matches: [{path: {value: /a}}]": valid,
			"matches: [{path: {type: Exact, value: /a}}]":         "matches",
			"matches: [{path: {value: /a}}, {path: {value: /b}}]": "matches",
		})
	}
}
