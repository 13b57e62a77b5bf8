package load_test

import (
	"strings"
	"testing"
)

// What the API server refuses by the schemas of the Gateway API's CRDs, and what it
// takes: sigs.k8s.io/gateway-api 1.6.3, config/crd/standard.
func TestGatewayAPIValidation(t *testing.T) {
	const backend = "backendRefs: [{name: a, port: 80}]"
	for _, c := range []struct {
		kind, spec string
		refused    string // part of what is said; empty: taken
	}{
		{"GatewayClass", "description: a", "spec.controllerName: a value is required"},
		{"Gateway", "listeners: [{name: a, port: 80, protocol: HTTP}]", "spec.gatewayClassName: a value is required"},
		{"Gateway", "gatewayClassName: istio\n  listeners: null", "spec.listeners: a value is required"},
		{"Gateway", "gatewayClassName: istio\n  listeners: [null]", "spec.listeners[0].name: a value is required"},
		{"Gateway", "gatewayClassName: istio\n  listeners: [{name: a, port: -1, protocol: HTTP}]",
			"spec.listeners[0].port: port -1 is not between 1 and 65535"},
		{"Gateway", "gatewayClassName: istio\n  listeners: [{name: a, port: 65536, protocol: HTTP}]",
			"spec.listeners[0].port: port 65536 is not between 1 and 65535"},
		{"Gateway", "gatewayClassName: istio\n  listeners: [{name: 'a b', port: 80, protocol: HTTP}]", `spec.listeners[0].name: "a b"`},
		{"Gateway", "gatewayClassName: istio\n  listeners: [{name: a, port: 80, protocol: HTTP}, {name: a, port: 81, protocol: HTTP}]",
			`spec.listeners[1].name: listener name "a" is used more than once`},
		{"Gateway", "gatewayClassName: istio\n  listeners: [{name: a, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: Any}}}]",
			`namespaces.from: "Any" is not one of All`},
		{"Gateway", "gatewayClassName: istio\n  listeners: [{name: a, port: 80, protocol: HTTP, hostname: '*.*.b'}]", "spec.listeners[0].hostname"},
		{"Gateway", "gatewayClassName: istio\n  listeners: [{name: a, port: 443, protocol: HTTPS, hostname: '*.b', tls: {certificateRefs: [{name: c}]}}]", ""},
		{"ListenerSet", "parentRef: {name: a}", "spec.listeners: a value is required"},
		{"HTTPRoute", "parentRefs: [{namespace: a}]", "spec.parentRefs[0].name: a value is required"},
		{"HTTPRoute", "hostnames: ['']", "spec.hostnames[0]: a value is required"},
		{"HTTPRoute", "hostnames: ['a..b']", "spec.hostnames[0]"},
		{"HTTPRoute", "rules: [{backendRefs: [{name: a, port: 0}]}]", "spec.rules[0].backendRefs[0].port: port 0 is not between 1 and 65535"},
		{"HTTPRoute", "rules: [{backendRefs: [{name: a, port: 80, weight: -1}]}]",
			"spec.rules[0].backendRefs[0].weight: weight -1 is not between 0 and 1000000"},
		{"HTTPRoute", "rules: [{backendRefs: [{name: a, port: 80, weight: 2147483647}]}]",
			"spec.rules[0].backendRefs[0].weight: weight 2147483647 is not between 0 and 1000000"},
		{"HTTPRoute", "rules: [{backendRefs: [{name: a, port: 80, weight: 1000000}, {name: b, port: 80, weight: 0}]}]", ""},
		{"HTTPRoute", "rules: [{matches: [{path: {value: a}}], " + backend + "}]",
			"spec.rules[0].matches[0].path.value: path \"a\" does not start with /"},
		{"HTTPRoute", "rules: [{matches: [{path: {type: Glob, value: /a}}], " + backend + "}]", `spec.rules[0].matches[0].path.type: "Glob"`},
		{"HTTPRoute", "rules: [{matches: [{path: {type: RegularExpression, value: '.*a'}}], " + backend + "}]", ""},
		{"HTTPRoute", "rules: [{matches: [{headers: [{name: 'a b', value: c}]}], " + backend + "}]", "spec.rules[0].matches[0].headers[0].name"},
		{"HTTPRoute", "rules: [{filters: [{type: RequestRedirect}]}]", "spec.rules[0].filters[0].requestRedirect: a value is required"},
		{"HTTPRoute", "rules: [{filters: [{type: Redirect}]}]", `spec.rules[0].filters[0].type: unknown filter type "Redirect"`},
		{"HTTPRoute", "rules: [{timeouts: {request: soon}, " + backend + "}]", `spec.rules[0].timeouts.request: "soon"`},
		{"HTTPRoute", "rules: [{timeouts: {request: 1m30s}, " + backend + "}]", ""},
		{"HTTPRoute", "rules: []", "spec.rules: a value is required"},
		{"HTTPRoute", "parentRefs: []\n  hostnames: []\n  rules: [{matches: [], filters: [], backendRefs: []}]", ""},
		{"HTTPRoute", "rules: [{filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}], " + backend + "}]",
			"spec.rules[0].backendRefs: backendRefs cannot be combined"},
		{"HTTPRoute", "rules: [{matches: [{path: {type: Exact, value: /a}}], filters: [{type: URLRewrite, urlRewrite: {path: {type: " +
			"ReplacePrefixMatch, replacePrefixMatch: /}}}], " + backend + "}]", "spec.rules[0].matches: replacePrefixMatch requires"},
		{"HTTPRoute", "rules: [{matches: [{path: {value: /a}}, {path: {value: /b}}], filters: [{type: RequestRedirect, requestRedirect: " +
			"{path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]}]", "spec.rules[0].matches: replacePrefixMatch requires"},
		{"HTTPRoute", "rules: [{matches: [{path: {value: /a}}], filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}], " + backend + "}]", ""},
		{"HTTPRoute", "rules: [{filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /b}}}], " + backend + "}]", ""},
		{"GRPCRoute", "rules: []", ""},
		{"TCPRoute", "rules: [{backendRefs: []}]", "spec.rules[0].backendRefs: a value is required"},
		{"GRPCRoute", "rules: [{matches: [{method: {type: Prefix, service: a}}]}]", "spec.rules[0].matches[0].method.type"},
		{"TCPRoute", "parentRefs: [{name: a}]", "spec.rules: a value is required"},
		{"ReferenceGrant", "from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: ''}]\n  to: [{kind: Service}]",
			"spec.from[0].namespace: a value is required"},
		{"BackendTLSPolicy", "targetRefs: [{group: '', kind: Service, name: a}]\n  validation: {}",
			"spec.validation.hostname: a value is required"},

		// A number where text belongs, and the other way round.
		{"HTTPRoute", "hostnames: [5]", "spec.hostnames: expected a string, found a number"},
		{"HTTPRoute", "rules: [{backendRefs: [{name: a, port: http}]}]",
			"spec.rules.backendRefs.port: expected an integer (int32), found a string"},
	} {
		text := "apiVersion: gateway.networking.k8s.io/v1\nkind: " + c.kind + "\nmetadata: {name: x, namespace: a}\nspec:\n  " + c.spec + "\n"
		r := readText(t, text)
		switch {
		case c.refused == "" && (len(r.Objects) != 1 || len(r.Diagnostics) > 0):
			t.Errorf("%s refused: %v\n%s", c.kind, r.Diagnostics, c.spec)
		case c.refused != "" && (len(r.Objects) != 0 || len(r.Diagnostics) != 1 || !strings.Contains(r.Diagnostics[0].Text, c.refused)):
			t.Errorf("want %q, have %v\n%s", c.refused, r.Diagnostics, c.spec)
		}
	}
}

// What the API server refuses of Ingresses, and what it takes: Kubernetes 1.37,
// pkg/apis/networking/validation.
func TestIngressValidation(t *testing.T) {
	path := func(text string) string { return "rules: [{http: {paths: [{" + text + "}]}}]" }
	const backend = "backend: {service: {name: a, port: {number: 80}}}"
	for spec, refused := range map[string]string{
		"ingressClassName: a": "spec.rules or spec.defaultBackend is required",
		"defaultBackend: {service: {name: a, port: {name: http}}}": "",
		"defaultBackend: {service: {name: a}}": "spec.defaultBackend.service.port: " +
			"either name or number is required",
		"defaultBackend: {service: {name: a, port: {name: http, number: 80}}}": "spec.defaultBackend.service.port: name and number",
		"defaultBackend: {}": "spec.defaultBackend: " +
			"either service or resource is required",
		"rules: [{host: 10.0.0.1}]":                                       `spec.rules[0].host: "10.0.0.1" is an IP address`,
		"rules: [{host: 'a.*.b'}]":                                        `spec.rules[0].host "a.*.b"`,
		"rules: [{host: '*.b.example', http: {paths: []}}]":               "spec.rules[0].http.paths is missing",
		"rules: [{host: '*.b.example'}]\n  tls: [{hosts: [A]}]":           `spec.tls[0].hosts[0] "A"`,
		path("path: /a, " + backend):                                      "spec.rules[0].http.paths[0].pathType is missing",
		path("path: /a, pathType: Regex, " + backend):                     `spec.rules[0].http.paths[0].pathType: "Regex"`,
		path("path: a, pathType: Prefix, " + backend):                     `spec.rules[0].http.paths[0].path: "a" does not start with /`,
		path("pathType: Exact, " + backend):                               `spec.rules[0].http.paths[0].path: "" does not start with /`,
		path("pathType: ImplementationSpecific, " + backend):              "",
		path("path: /a//b, pathType: Exact, " + backend):                  "must not contain //",
		path("path: /a//b, pathType: ImplementationSpecific, " + backend): "",
		path("path: /a/.., pathType: Prefix, " + backend):                 "must not end with /..",
		path("path: /, pathType: Prefix, backend: {service: {name: a, port: {number: 0}}}"): "spec.rules[0].http.paths[0]." +
			"backend.service.port: either name or number is required",
		path("path: /, pathType: Prefix, backend: {service: {name: A, port: {number: 1}}}"): `spec.rules[0].http.paths[0].backend.service.name "A"`,
		path("path: /, pathType: Prefix, backend: {resource: {kind: A, name: a}}"):          "",
	} {
		r := readText(t, "apiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: {name: x, namespace: a}\nspec:\n  "+spec+"\n")
		switch {
		case refused == "" && (len(r.Objects) != 1 || len(r.Diagnostics) > 0):
			t.Errorf("refused: %v\n%s", r.Diagnostics, spec)
		case refused != "" && (len(r.Objects) != 0 || len(r.Diagnostics) != 1 || !strings.Contains(r.Diagnostics[0].Text, refused)):
			t.Errorf("want %q, have %v\n%s", refused, r.Diagnostics, spec)
		}
	}
}

// Manifests of an API that is gone are told, not passed over.
func TestGoneVersions(t *testing.T) {
	for _, c := range [][2]string{
		{"extensions/v1beta1", "Ingress"}, {"extensions/v1beta1", "Deployment"}, {"networking.k8s.io/v1beta1", "Ingress"}, {"apps/v1beta2", "Deployment"},
		{"gateway.networking.k8s.io/v1alpha2", "HTTPRoute"},
	} {
		r := readText(t, "apiVersion: "+c[0]+"\nkind: "+c[1]+"\nmetadata: {name: x, namespace: a}\n")
		if len(r.Objects) != 0 || len(r.Diagnostics) != 1 || !strings.Contains(r.Diagnostics[0].Text, "is not supported in API version") {
			t.Errorf("%v: %v, %d objects", c, r.Diagnostics, len(r.Objects))
		}
	}
}
