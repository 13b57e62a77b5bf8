package validation_test

import (
	"testing"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
)

func TestSidecar(t *testing.T) {
	sidecar := specOf[networkingv1.Sidecar]()
	check(t, sidecar, "%s", "spec", rows{
		"":              itself,
		"ingress: [{}]": "ingress[0].port",
		"ingress: [{port: {number: 80}}, {port: {number: 80}}]":        "ingress[1].port.number",
		"egress: [{hosts: [./*]}, {hosts: [./*], port: {number: 80}}]": "egress[0]",
		"egress: [{hosts: [./*], port: {number: 80}}, {hosts: [./*]}]": valid,
	})
	check(t, sidecar, "egress: [{hosts: [%s]}]", "spec.egress[0]", rows{
		"'*/*', '~/*', 'shop/*.a.com'": valid,
		"":                             "hosts",
		"a.com":                        "hosts[0]",
		"a_b/*":                        "hosts[0]",
		"shop/cart":                    "hosts[0]",
	})
	check(t, sidecar, "egress: [{hosts: [./*], %s}]", "spec.egress[0]", rows{
		"port: {number: 80, targetPort: 1, name: a_b, protocol: FTP}": "port.targetPort port.name port.protocol",
		"port: {number: 80}, bind: localhost":                         "bind",
		"port: {}":                                                    "port.number",
		"port: {}, bind: 'unix:///run/a'":                             valid,
		"port: {}, bind: 'unix:///run/a', captureMode: IPTABLES":      "captureMode",
	})
	check(t, sidecar, "ingress: [{port: {number: 443, protocol: TLS}, %s}]", "spec.ingress[0]", rows{
		"defaultEndpoint: '127.0.0.1:80'":                            valid,
		"defaultEndpoint: 'unix:///run/a'":                           valid,
		"defaultEndpoint: 'unix://a'":                                "defaultEndpoint",
		"defaultEndpoint: '192.0.2.1:80'":                            "defaultEndpoint",
		"defaultEndpoint: ':0'":                                      "defaultEndpoint",
		"bind: localhost":                                            "bind",
		"tls: {mode: SIMPLE, serverCertificate: /c, privateKey: /k}": valid,
		"tls: {mode: SIMPLE, credentialName: a}":                     "tls.credentialName",
		"tls: {mode: ISTIO_MUTUAL}":                                  "tls.mode",
	})
	check(t, sidecar, "outboundTrafficPolicy: {%s}", "spec.outboundTrafficPolicy", rows{
		"mode: ALLOW_ANY, egressProxy: {host: a.com, port: {number: 80}}": valid,
		"mode: ALLOW_ANY, egressProxy: {host: a.com}":                     "egressProxy.port",
		"mode: REGISTRY_ONLY, egressProxy: {host: a.com}":                 "egressProxy",
	})
}
