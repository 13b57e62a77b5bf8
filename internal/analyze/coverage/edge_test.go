package coverage_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var gatewayPods = meshtest.Namespaces("edge") + meshtest.GatewayWorkload("edge/ingress")

var publicShop = shop + gatewayPods +
	object("Gateway", "edge/public", "selector: {app: ingress}", "servers: [{hosts: ['*'], port: {name: http, number: 80, protocol: HTTP}}, "+
		"{hosts: [shop.example], port: {name: https, number: 443, protocol: HTTPS}, tls: {mode: SIMPLE, credentialName: cert}}]") +
	object("VirtualService", "shop/public", "hosts: [shop.example], gateways: [edge/public], http: [{route: [{destination: {host: cart}}]}]")

const gatewayPorts = "ports: [{name: http, port: 80, targetPort: 8080}, {name: https, port: 443, targetPort: 8443}]"

func TestLoadBalancers(t *testing.T) {
	const aws, marker = "service.beta.kubernetes.io/aws-load-balancer-", "owner: a"
	balancer := func(name, app string) string {
		service := object("Service", name, "type: LoadBalancer, externalTrafficPolicy: Local, loadBalancerSourceRanges: [192.0.2.0/24]",
			"selector: {app: "+app+"}", gatewayPorts)
		return publicShop + meshtest.Annotated(service, marker)
	}
	gateway, application := balancer("edge/ingress", "ingress"), balancer("shop/public", "cart")
	checkEdits(t, gateway, []edit{
		{"narrower range", "/24", "/25", blocks("to 192.0.2.0/25")},
		{"wider range", "/24", "/23", warns("More clients")},
		{"no range", "192.0.2.0/24", "", warns("to any address")},
		{"unmodeled annotation", marker, aws + "security-groups: sg-1", blocks("security-groups changed")},
		{"tags", marker, aws + "additional-resource-tags: a=b", passes},
		{"unserved health check", marker, aws + "healthcheck-port: '9'", blocks("port 9")},
		{"source address without a policy", "Local", "Cluster", passes},
	})
	checkEdits(t, application, []edit{
		{"application: narrower range", "/24", "/25", warns("drops connections")},
		{"application: unmodeled annotation", marker, aws + "security-groups: sg-1", passes},
		{"application: PROXY protocol", marker, aws + "proxy-protocol: '*'", warns("PROXY protocol")},
		{"application: internal", marker, aws + "internal: 'true'", blocks("becomes internal")},
	})
	office := object("AuthorizationPolicy", "istio-system/office", "rules: [{from: [{source: {ipBlocks: [192.0.2.0/24]}}]}]")
	checkEdits(t, gateway+office, []edit{{"source address", "Local", "Cluster", warns("office")}})
	checkEdits(t, application+office, []edit{{"application: source address", "Local", "Cluster", blocks("office")}})
}

func TestIngressInFrontOfGateway(t *testing.T) {
	const alb = "alb.ingress.kubernetes.io/"
	ingress := manifest("networking.k8s.io/v1", "Ingress",
		"namespace: edge, name: front, annotations: {owner: a, "+alb+`listen-ports: '[{"HTTP": 80}, {"HTTP": 81}]'}`,
		"spec: {ingressClassName: alb, rules: [{host: shop.example, http: {paths: "+
			"[{path: /, pathType: Prefix, backend: {service: {name: ingress, port: {number: 80}}}}]}}]}")
	checkEdits(t, publicShop+ingress+object("Service", "edge/ingress", "type: NodePort, selector: {app: ingress}", gatewayPorts), []edit{
		{"renamed", "name: front", "name: entry", passes},
		{"class", "ClassName: alb", "ClassName: other", blocks(`from "alb" to "other"`)},
		{"closed port", `, {"HTTP": 81}`, "", blocks("no longer accepts")},
		{"unmodeled annotation", "owner: a", alb + "security-groups: sg-1", blocks("security-groups changed")},
		{"tags", "owner: a", alb + "tags: a=b", passes},
	})
}

func TestCertificates(t *testing.T) {
	certificate := manifest("cert-manager.io/v1", "Certificate", "namespace: edge, name: site",
		"spec: {secretName: cert, dnsNames: [shop.example]}")
	checkEdits(t, publicShop+certificate+object("Service", "edge/ingress", "selector: {app: ingress}", gatewayPorts), []edit{
		{"deleted", certificate, "", blocks("TLS Secret edge/cert")},
		{"renamed Secret", "secretName: cert", "secretName: other", blocks("TLS Secret edge/cert")},
		{"renamed Certificate", "name: site", "name: other", passes},
		{"removed host", "dnsNames: [shop.", "dnsNames: [www.", blocks("no longer covers shop.example")},
		{"TLS version", "SIMPLE", "SIMPLE, minProtocolVersion: TLSV1_3", warns("minProtocolVersion")},
	})
}
