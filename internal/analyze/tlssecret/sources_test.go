package tlssecret_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/tlssecret"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

func manifest(apiVersion, kind, metadata, body string) string {
	return "---\napiVersion: " + apiVersion + "\nkind: " + kind + "\nmetadata: {" + metadata + "}\n" + body + "\n"
}

func certificate(namespace, spec string) string {
	return manifest("cert-manager.io/v1", "Certificate", "name: site, namespace: '"+namespace+"'", "spec: {"+spec+"}")
}

func secret(name, key string) string {
	return manifest("v1", "Secret", "namespace: edge, name: "+name, "data: {"+key+": eA==}")
}

func gateway(tls string) string {
	return meshtest.Namespaces("shop", "edge") + meshtest.GatewayWorkload("edge/ingress") +
		meshtest.Object("Gateway", "shop/public", "selector: {app: ingress}",
			"servers: [{port: {number: 443, name: https, protocol: HTTPS}, hosts: ['*'], tls: {"+tls+"}}]") +
		meshtest.Object("VirtualService", "shop/site", "hosts: [www.example.com]", "gateways: [public]",
			"http: [{directResponse: {status: 200}}]")
}

func TestLostAndMisplaced(t *testing.T) {
	const named, issuer = "secretName: site-tls", ", annotations: {cert-manager.io/cluster-issuer: acme}"
	site, other := gateway("mode: SIMPLE, credentialName: site-tls"), gateway("mode: SIMPLE, credentialName: other")
	mutual := gateway("mode: MUTUAL, credentialName: site-tls")
	issued := certificate("edge", named+", dnsNames: [www.example.com, old.example.com]")
	listener := func(metadata string) string {
		return manifest("gateway.networking.k8s.io/v1", "Gateway", "name: api, namespace: edge"+metadata, "spec: {gatewayClassName: istio, "+
			"listeners: [{name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: site-tls}]}}]}")
	}
	rule := meshtest.Object("DestinationRule", "shop/bank", "host: bank.example.org",
		"trafficPolicy: {tls: {mode: MUTUAL, credentialName: client}}")
	external := manifest("external-secrets.io/v1", "ExternalSecret", "name: x, namespace: edge", "spec: {target: {name: site-tls}}")
	sealed := manifest("bitnami.com/v1alpha1", "SealedSecret", "name: site-tls, namespace: edge", "spec: {encryptedData: {tls.crt: x}}")
	ingress := manifest("networking.k8s.io/v1", "Ingress", "name: x, namespace: shop"+issuer,
		"spec: {ingressClassName: nginx, tls: [{"+named+"}], defaultBackend: {service: {name: web, port: {number: 80}}}}")
	copied := certificate("shop", named+", secretTemplate: {annotations: {replicator.v1.mittwald.de/replicate-to: edge}}")
	for _, c := range []struct {
		name, base, head, lost string
		misplaced              bool
	}{
		{"deleted", site + issued, site, "edge/site-tls", false},
		{"moved", site + issued, site + certificate("shop", named), "edge/site-tls", true},
		{"moved to default", site + issued, site + certificate("default", named), "edge/site-tls", true},
		{"renamed", site + issued, site + certificate("edge", "secretName: other"), "edge/site-tls", false},
		{"mistyped", site + issued, site + certificate("edge", "secretName: sites-tls"), "edge/site-tls", true},
		{"reference edited", site + issued, other + issued, "edge/other", false},
		{"pods moved", site + issued, strings.ReplaceAll(site, "edge", "dmz") + issued, "dmz/site-tls", true},
		{"key renamed", site + secret("site-tls", "tls.crt"), site + secret("site-tls", "server.pem"), "edge/site-tls", false},
		{"CA deleted", mutual + secret("site-tls-cacert", "cacert"), mutual, "edge/site-tls-cacert", false},
		{"annotation removed", listener(issuer), listener(""), "edge/site-tls", false},
		{"client certificate deleted", site + rule + secret("client", "cert"), site + rule, "client", false},
		{"host removed", site + issued, site + certificate("edge", named+", dnsNames: ['*.com']"), "edge/site-tls www.example.com", false},

		{"repaired", site + certificate("shop", named), site + issued, "", false},
		{"renamed together", site + issued, other + certificate("edge", "secretName: other"), "", false},
		{"deleted together", site + issued, gateway("mode: PASSTHROUGH"), "", false},
		{"created elsewhere", site + secret("unused", "cert"), other, "", false},
		{"another controller", site + sealed, site + external, "", false},
		{"annotation instead", listener("") + issued, listener(issuer), "", false},
		{"copied", site + issued, site + copied, "", false},
		{"no namespace", site + issued, site + certificate("", named), "", false},
		{"for another ingress controller", site, site + ingress, "", false},
		{"wildcard instead", site + issued, site + certificate("edge", named+", dnsNames: ['*.example.com']"), "", false},
		{"unrouted host removed", site + issued, site + certificate("edge", named+", dnsNames: [www.example.com]"), "", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			snapshots := meshtest.Load(t, c.base, c.head)
			base, head := mesh.New(snapshots[0]), mesh.New(snapshots[1])
			lost := ""
			for _, m := range tlssecret.Lost(base, head) {
				lost += strings.TrimSpace(m.Secret() + " " + m.Host)
			}
			if misplaced := len(tlssecret.Misplaced(head)) > 0; lost != c.lost || misplaced != c.misplaced {
				t.Errorf("lost %q and misplaced %v, want %q and %v", lost, misplaced, c.lost, c.misplaced)
			}
		})
	}
}
