package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// See istio/istio#48983.
func TestOutageAuthorizerWithoutTLS(t *testing.T) {
	m := newOutageMesh(t)
	plaintext := meshtest.MeshConfig("extensionProviders: [{name: sso, envoyExtAuthzHttp: {service: sso.example.org, port: 443}}]") +
		meshtest.Object("AuthorizationPolicy", "shop/sso", "action: CUSTOM", "provider: {name: sso}", "rules: [{}]") +
		meshtest.Object("ServiceEntry", "shop/sso", "hosts: [sso.example.org]", "resolution: DNS",
			"ports: [{name: https, number: 443, protocol: HTTPS}]")
	working := plaintext + meshtest.Object("DestinationRule", "shop/sso", "host: sso.example.org", "trafficPolicy: {tls: {mode: SIMPLE}}")
	m.explain("shop/web http://cart:8080", working, passes, "cart")
	m.explain("shop/web http://cart:8080", plaintext, breaks, "plaintext")
	m.diff(working, plaintext, breaks, "DestinationRule shop/sso")
	m.expect(passes, "", "lint", "-f", m.file(working))
}

func TestOutageInferencePool(t *testing.T) {
	m := newOutageMesh(t)
	const flag = "ENABLE_GATEWAY_API_INFERENCE_EXTENSION"
	off := m
	m.shared = strings.Replace(m.shared, "env: [", "env: [{name: "+flag+", value: 'true'}, ", 1)
	const api = "gateway.networking.k8s.io/v1"
	const request = "shop/llm-istio http://llm.example.org/"
	pool := m.object(api, "Gateway", "shop/llm", "gatewayClassName: istio", "listeners: [{name: http, port: 80, protocol: HTTP}]") +
		m.object(api, "HTTPRoute", "shop/llm", "parentRefs: [{name: llm}]",
			"rules: [{backendRefs: [{group: inference.networking.k8s.io, kind: InferencePool, name: chat}]}]")
	m.explain(request, pool, noVerdict, "InferencePool")
	m.expect(passes, "", "lint", "-f", m.file(pool))
	m.diff(pool, strings.Replace(pool, "chat", "code", 1), noVerdict, "InferencePool")
	m.explain(request, strings.Replace(pool, "InferencePool", "Bucket", 1), breaks, "Bucket")
	m.explain(request, strings.Replace(pool, "chat", "chat, namespace: edge", 1), breaks, "ReferenceGrant")

	// See buildDestination in Istio's pilot/pkg/config/kube/gateway/conversion.go, and gvk.InferencePool in 1.27.9 and 1.28.0.
	alpha := strings.Replace(pool, "inference.networking.k8s.io", "inference.networking.x-k8s.io", 1)
	off.explain(request, pool, breaks, flag+"=true")
	off.explain(request+" --set-env "+flag+"=true", pool, noVerdict, "InferencePool")
	m.explain(request+" --set-env "+flag+"=false", pool, breaks, "500")
	m.explain(request+" --istio-version 1.27.9", pool, breaks, "API group")
	m.explain(request+" --istio-version 1.27.9", alpha, noVerdict, "InferencePool")
	m.explain(request+" --istio-version 1.28.0", alpha, breaks, "API group")
	withoutIstiod := outageMesh{T: t}
	withoutIstiod.explain(request, pool, noVerdict, "InferencePool")
	withoutIstiod.diff(m.shared+pool, off.shared+pool, noVerdict, "llm")
}

func TestOutageClientOnlyInNetworkPolicy(t *testing.T) {
	m := newOutageMesh(t)
	policy := m.object("networking.k8s.io/v1", "NetworkPolicy", "shop/db", "podSelector: {matchLabels: {app: db}}",
		"ingress: [{from: [{podSelector: {matchLabels: {app: ledger}}}]}]")
	store := m.app("shop/db", "")
	stopped := strings.TrimPrefix(store, meshtest.Workload{Name: "shop/db"}.String())
	m.diff(policy+store, policy+stopped, noVerdict, "NetworkPolicy shop/db allows a client")
	m.diff(policy+store, policy+store+m.app("shop/other", ""), passes, "")
	m.diff(policy+store, "", passes, "")
}
