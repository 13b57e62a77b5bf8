package validation_test

import (
	"testing"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
)

var virtualService = specOf[networkingv1.VirtualService]()

const toCart = "route: [{destination: {host: cart}}]"

func TestVirtualService(t *testing.T) {
	check(t, virtualService, "http: [{"+toCart+"}], %s", "spec", rows{
		"": valid,
		"hosts: [cart, '*.example.com', 192.0.2.1]": valid,
		"gateways: [public]":                        "hosts",
		"hosts: ['*']":                              "hosts[0]",
		"hosts: ['*'], gateways: [edge/public]":     valid,
		"hosts: ['*'], gateways: [public, mesh]":    "hosts[0]",
		"hosts: [a_b]":                              "hosts[0]",
		"hosts: [a.example.com, '*.example.com']":   "hosts[1]",
		"hosts: [cart], gateways: [edge/]":          "gateways[0]",
		"hosts: [cart], gateways: [a_b]":            "gateways[0]",
		"exportTo: ['.', edge]":                     valid,
		"exportTo: ['.', shop]":                     "exportTo[1]",
		"exportTo: ['~']":                           "exportTo[0]",
		"exportTo: [a.b]":                           "exportTo[0]",
		"exportTo: ['*', edge]":                     "exportTo",
	})
	check(t, virtualService, "%s", "spec", rows{
		"hosts: [cart]":                     itself,
		"http: [{delegate: {name: other}}]": "http[0].delegate http[0]",
	})
	check(t, virtualService, "hosts: ['*.example.com'], tls: [{"+toCart+", match: [%s]}]", "spec.tls[0]", rows{
		"{sniHosts: [a.example.com], port: 443}": valid,
		"":                                       "match",
		"{port: 443}":                            "match[0].sniHosts",
		"{sniHosts: [a.example.org]}":            "match[0].sniHosts[0]",
	})
	check(t, virtualService, "hosts: [cart], tcp: [{route: [%s]}]", "spec.tcp[0].route", rows{
		"{destination: {host: a, subset: v1, port: {number: 65535}}}": valid,
		"":                                       itself,
		"{weight: 1}":                            "[0].destination",
		"{destination: {host: '*'}}":             "[0].destination.host",
		"{destination: {host: a, subset: v1.0}}": "[0].destination.subset",
		"{destination: {host: a, port: {number: 65536}}}":               "[0].destination.port.number",
		"{destination: {host: a}, weight: -1}":                          "[0].weight",
		"{destination: {host: a}}, {destination: {host: b}}":            itself,
		"{destination: {host: a}}, {destination: {host: b}, weight: 7}": valid,
	})
}

func TestHTTPAction(t *testing.T) {
	check(t, virtualService, "hosts: [cart], http: [{%s}]", "spec.http[0]", rows{
		"name: idle":                         itself,
		"delegate: {name: other}":            valid,
		"delegate: {name: other}, " + toCart: "delegate",
		"redirect: {uri: /, scheme: https, port: 443, redirectCode: 308}": valid,
		"redirect: {uri: /}, " + toCart:                                   "redirect",
		"redirect: {}":                                                    "redirect",
		"redirect: {uri: /, redirectCode: 200}":                           "redirect.redirectCode",
		"redirect: {scheme: ftp}":                                         "redirect.scheme",
		"redirect: {port: 65536}":                                         "redirect.port",
		"redirect: {uri: /, prefixRewrite: /}":                            "redirect.prefixRewrite",
		"redirect: {prefixRewrite: /}, match: [{uri: {exact: /a}}]":       "redirect.prefixRewrite",
		"redirect: {prefixRewrite: /}, match: [{uri: {prefix: /a}}]":      valid,
		"directResponse: {status: 200}":                                   valid,
		"directResponse: {status: 199}":                                   "directResponse.status",
		"directResponse: {status: 200}, " + toCart:                        "directResponse",
	})
}

func TestHTTPMatch(t *testing.T) {
	const claim = "headers: {'@request.auth.claims.sub': {exact: a}}"
	check(t, virtualService, "hosts: [cart], http: [{"+toCart+", match: [{%s}]}]", "spec.http[0].match[0]", rows{
		"uri: {regex: '/a.*'}, headers: {x-team: {prefix: a}}": valid,
		"uri: {regex: '(?=a)'}":                                "uri.regex",
		"uri: {regex: ''}":                                     "uri.regex",
		"headers: {a: {prefix: ''}}":                           "headers.a.prefix",
		"headers: {a/b: {exact: a}}":                           "headers.a/b",
		"withoutHeaders: {a: {regex: '*'}}":                    valid,
		"withoutHeaders: {a: {regex: '('}}":                    "withoutHeaders.a.regex",
		"port: 65536":                                          "port",
		"sourceNamespace: a.b":                                 "sourceNamespace",
		"sourceLabels: {app: -a}":                              "sourceLabels.app",
		"sourceLabels: {a/b/c: a}":                             "sourceLabels.a/b/c",
	})
	check(t, virtualService, "hosts: [cart], gateways: [%s], http: [{"+toCart+", match: [{"+claim+"}]}]", "spec.http[0].match[0]", rows{
		"public": valid,
		"mesh":   "headers.@request.auth.claims.sub",
	})
}

func TestHTTPOptions(t *testing.T) {
	check(t, virtualService, "hosts: [cart], http: [{"+toCart+", %s}]", "spec.http[0]", rows{
		"timeout: 0.001s":                                                 valid,
		"timeout: 0.0005s":                                                "timeout",
		"timeout: 0.0015s":                                                "timeout",
		"retries: {attempts: 0}":                                          valid,
		"retries: {attempts: 2, retryOn: '5xx,503'}":                      valid,
		"retries: {attempts: 2, retryOn: always}":                         "retries.retryOn",
		"retries: {perTryTimeout: 1s}":                                    "retries",
		"mirrors: [{destination: {host: a}}]":                             valid,
		"mirrors: [{}]":                                                   "mirrors[0].destination",
		"mirror: {host: a}, mirrors: [{destination: {host: b}}]":          "mirror",
		"mirrorPercent: 101":                                              "mirrorPercent",
		"mirrorPercentage: {value: 101}":                                  "mirrorPercentage.value",
		"rewrite: {}":                                                     "rewrite",
		"rewrite: {uriRegexRewrite: {match: a}}":                          "rewrite.uriRegexRewrite",
		"rewrite: {uriRegexRewrite: {match: a, rewrite: b}}":              valid,
		"rewrite: {authority: a}, headers: {request: {set: {host: b}}}":   "headers.request",
		"headers: {request: {set: {host: b, a: '5%%', b: '%HOSTNAME%'}}}": valid,
		"headers: {request: {set: {a: '5%'}}}":                            "headers.request.set.a",
		"headers: {request: {remove: [':path']}}":                         "headers.request.remove[0]",
		"headers: {response: {add: {host: a}}}":                           "headers.response.add.host",
		"corsPolicy: {allowOrigins: [{exact: a}], allowHeaders: [x-a]}":   valid,
		"corsPolicy: {allowOrigins: [{exact: ''}]}":                       "corsPolicy.allowOrigins[0]",
		"corsPolicy: {allowMethods: [GET, get]}":                          "corsPolicy.allowMethods[1]",
		"corsPolicy: {exposeHeaders: ['a b']}":                            "corsPolicy.exposeHeaders[0]",
		"corsPolicy: {maxAge: 1.5s}":                                      "corsPolicy.maxAge",
		"fault: {}":                                                       "fault",
		"fault: {abort: {grpcStatus: UNAVAILABLE}}":                       valid,
		"fault: {abort: {grpcStatus: '14'}}":                              "fault.abort.grpcStatus",
		"fault: {abort: {httpStatus: 700}}":                               "fault.abort.httpStatus",
		"fault: {delay: {exponentialDelay: 1s}}":                          "fault.delay.exponentialDelay",
		"fault: {delay: {fixedDelay: 1s, percentage: {value: 0.00001}}}":  "fault.delay.percentage.value",
	})
}
