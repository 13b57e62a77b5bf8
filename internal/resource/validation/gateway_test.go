package validation_test

import (
	"testing"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
)

func TestGateway(t *testing.T) {
	gateway := specOf[networkingv1.Gateway]()
	const port = "port: {name: a, number: 80, protocol: HTTP}"
	const server = "{hosts: ['*'], " + port + "}"
	check(t, gateway, "servers: [%s]", "spec.servers", rows{"": itself, server: valid, server + ", " + server: "[1].port.name"})
	check(t, specOf[networkingv1.Gateway]("name: a.b"), "servers: [%s]", "metadata", rows{server: "name"})
	check(t, gateway, "servers: [{"+port+", hosts: [%s]}]", "spec.servers[0]", rows{
		"./a.com, 'shop/*', '*.a.com', 192.0.2.1": valid,
		"":          "hosts",
		"cart":      "hosts[0]",
		"'*a.com'":  "hosts[0]",
		"a_b/a.com": "hosts[0]",
	})
	check(t, gateway, "servers: [{hosts: ['*'], %s}]", "spec.servers[0]", rows{
		"":         "port",
		"port: {}": "port.protocol port.number port.name",
		"port: {name: a, number: 80, protocol: HTTP, targetPort: 1}": "port.targetPort",
		"port: {name: a, number: 443, protocol: HTTPS}":              "tls",
		"port: {name: a, protocol: HTTP}, bind: 'unix:///run/a'":     valid,
		"bind: 'unix:///run/a', " + port:                             "bind",
		"bind: localhost, " + port:                                   "bind",
		"tls: {httpsRedirect: true}, " + port:                        valid,
		"tls: {mode: SIMPLE, credentialName: a}, " + port:            "tls",
	})
	check(t, gateway, "servers: [{hosts: ['*'], port: {name: a, number: 443, protocol: TLS}, tls: {%s}}]", "spec.servers[0].tls", rows{
		"mode: PASSTHROUGH":                                              valid,
		"mode: ISTIO_MUTUAL":                                             valid,
		"mode: ISTIO_MUTUAL, privateKey: /k":                             "mode",
		"mode: SIMPLE":                                                   itself,
		"mode: MUTUAL, credentialName: a":                                valid,
		"mode: SIMPLE, credentialName: a, credentialNames: [b]":          itself,
		"mode: SIMPLE, serverCertificate: /c, privateKey: /k":            valid,
		"mode: MUTUAL, serverCertificate: /c, privateKey: /k":            "caCertificates",
		"mode: SIMPLE, serverCertificate: /c, privateKey: /k, caCrl: /r": "caCrl",
		"mode: SIMPLE, tlsCertificates: [{privateKey: /k}]":              "tlsCertificates[0]",
		"mode: SIMPLE, credentialName: a, alpnProtocols: [h2, 'a,b']":    "alpnProtocols[1]",
	})
}
