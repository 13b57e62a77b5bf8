package explain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

func TestMissingTLSSecrets(t *testing.T) {
	site := meshtest.Namespaces("shop", "edge") + meshtest.GatewayWorkload("edge/ingress") +
		meshtest.Object("Gateway", "shop/public", "selector: {app: ingress}", "servers: ["+
			"{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}, "+
			"{port: {number: 443, name: www, protocol: HTTPS}, hosts: [www.example], tls: {mode: SIMPLE, credentialName: site-tls}}, "+
			"{port: {number: 443, name: api, protocol: HTTPS}, hosts: [api.example], tls: {mode: SIMPLE, credentialName: partners}}]") +
		meshtest.Object("VirtualService", "shop/site", "hosts: ['*']", "gateways: [public]",
			"http: [{match: [{uri: {exact: /pay}}], route: [{destination: {host: bank.example}}]}, {directResponse: {status: 200}}]") +
		meshtest.Object("ServiceEntry", "edge/bank", "hosts: [bank.example]", "resolution: DNS",
			"ports: [{number: 8443, name: http, protocol: HTTP}]") +
		meshtest.Object("DestinationRule", "edge/bank", "host: bank.example",
			"trafficPolicy: {tls: {mode: MUTUAL, sni: bank.example, credentialName: client}}")
	for _, c := range []struct{ name, secret, url, mentions, cause string }{
		{"provided", "edge/site-tls", "https://www.example/", "", ""},
		{"no certificates in the input", "", "https://www.example/", "", ""},
		{"wrong namespace", "shop/site-tls", "https://www.example/", "edge/site-tls", "reads it from namespace edge"},
		{"mistyped", "edge/sites-tls", "https://www.example/", "edge/site-tls", "similarly named Secret sites-tls"},
		{"renamed or created elsewhere", "edge/other", "https://www.example/", "edge/site-tls", ""},
		{"plaintext", "shop/site-tls", "http://www.example/", "", ""},
		{"another server", "shop/site-tls", "https://api.example/", "edge/partners", ""},
		{"origination", "edge/clients", "http://www.example/pay", "client", "similarly named Secret clients"},
	} {
		t.Run(c.name, func(t *testing.T) {
			manifests := site
			if namespace, name, found := strings.Cut(c.secret, "/"); found {
				manifests += fmt.Sprintf("---\napiVersion: cert-manager.io/v1\nkind: Certificate\n"+
					"metadata: {name: site, namespace: %s}\nspec: {secretName: %s}\n", namespace, name)
			}
			m := mesh.New(meshtest.Load(t, manifests)[0])
			target, err := ParseTarget(c.url)
			if err != nil {
				t.Fatal(err)
			}
			answer, err := Call(m, "edge", m.Views[0].Proxies[0].Name, Question{Target: target})
			if err != nil {
				t.Fatal(err)
			}
			o, works := answer.Outcome, c.cause == ""
			_, rest, _ := strings.Cut(o.Text, "TLS Secret ")
			mentioned, _, _ := strings.Cut(rest, ",")
			if o.Works != works || o.Judged != works || mentioned != c.mentions || !strings.Contains(fmt.Sprint(answer.Why), c.cause) {
				t.Errorf("got %+v, because of %+v", o, answer.Why)
			}
			assumed, err := Call(m, "edge", m.Views[0].Proxies[0].Name, Question{Target: target, AssumeSecrets: true})
			if err != nil || !assumed.Outcome.Works {
				t.Errorf("with AssumeSecrets: got %+v, %v", assumed, err)
			}
		})
	}
}
