package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// pickerMesh has a gateway in namespace edge that routes to the InferencePool shop/chat. Its picker is shop/picker.
// The expected results follow GWA-52 in conformance/rules.md.
type pickerMesh struct {
	outageMesh
	picker, pool, generated string
}

const (
	enableFilter  = "PILOT_FILTER_GATEWAY_CLUSTER_CONFIG=true"
	pickerFailure = "endpoint picker of InferencePool shop/chat, so requests to the pool fail"
)

func newPickerMesh(t *testing.T) pickerMesh {
	const api = "gateway.networking.k8s.io/v1"
	m := pickerMesh{outageMesh: newOutageMesh(t)}
	m.shared = strings.Replace(m.shared, "env: [", "env: [{name: ENABLE_GATEWAY_API_INFERENCE_EXTENSION, value: 'true'}, ", 1) +
		m.object(api, "Gateway", "edge/llm", "gatewayClassName: istio",
			"listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]") +
		m.object(api, "HTTPRoute", "shop/llm", "parentRefs: [{name: llm, namespace: edge}]",
			"rules: [{backendRefs: [{group: inference.networking.k8s.io, kind: InferencePool, name: chat}]}]") +
		meshtest.Workload{Name: "shop/chat", Ports: "{containerPort: 8000}"}.String() + meshtest.Workload{Name: "shop/picker"}.String()
	m.picker = meshtest.Object("Service", "shop/picker", "selector: {app: picker}", "ports: [{name: grpc, port: 9002}]")
	m.pool = m.object("inference.networking.k8s.io/v1", "InferencePool", "shop/chat", "selector: {matchLabels: {app: chat}}",
		"targetPorts: [{number: 8000}]", "endpointPickerRef: {name: picker, port: {number: 9002}}")
	// The suffix starts the SHA-256 of "chat".
	m.generated = meshtest.Labeled(meshtest.Object("Service", "shop/chat-ip-31e06f7d", "clusterIP: None", "selector: {app: chat}",
		"ports: [{name: http-0, port: 54321, targetPort: 8000}]"),
		"internal.istio.io/service-semantics: inferencepool", "istio.io/inferencepool-name: chat",
		"istio.io/inferencepool-extension-service: picker",
		"istio.io/inferencepool-extension-port: '9002'", "istio.io/inferencepool-extension-failure-mode: FailClose")
	return m
}

func (m pickerMesh) filter(manifests string, status int, text string, flags ...string) {
	m.Helper()
	m.expect(status, text, append([]string{"diff", "--base", m.file(manifests), "--set-env", enableFilter, "--fail-on", "lost"}, flags...)...)
}

func (m pickerMesh) hiddenPicker() string {
	return meshtest.Annotated(m.picker, "networking.istio.io/exportTo: .")
}

func TestPickerIsNeededByGateway(t *testing.T) {
	m := newPickerMesh(t)
	for _, naming := range []string{m.pool, m.generated} {
		m.filter(naming+m.picker, breaks, pickerFailure)
		m.diff(naming+m.picker, naming+m.hiddenPicker(), breaks, pickerFailure)
		m.diff(naming+m.hiddenPicker(), naming+m.picker, passes, "")
		m.diff(naming+m.picker, naming+m.picker+m.app("shop/other", ""), passes, "")
		m.lint(naming+m.picker, "")
		m.lint(naming+m.hiddenPicker(), "does not receive cluster outbound|9002||picker.shop.svc.cluster.local")
	}
	m.diff(m.pool+m.picker, m.pool, breaks, pickerFailure)
	m.explain("edge/llm-istio http://llm.example.org/", m.pool+m.hiddenPicker(), breaks, "picker.shop.svc.cluster.local")
	m.expect(passes, "edge/llm-istio", "scope", "--host", "picker.shop", "-f", m.file(m.pool+m.picker))
	m.filter(strings.Replace(m.pool, "name: picker", "name: picker, failureMode: FailOpen", 1)+m.picker, breaks, "without the picker")

	saved := t.TempDir() + "/mesh.snap"
	m.expect(passes, "", "snapshot", "-o", saved, "-f", m.file(m.pool+m.picker))
	m.expect(breaks, pickerFailure, "diff", "--base", saved, "--set-env", enableFilter, "--fail-on", "lost")

	m.shared = strings.Replace(m.shared, "inference.networking.k8s.io", "inference.networking.x-k8s.io", 1)
	alpha := m.object("inference.networking.x-k8s.io/v1alpha2", "InferencePool", "shop/chat", "extensionRef: {name: picker}")
	m.filter(alpha+m.picker, breaks, pickerFailure, "--istio-version", "1.27.9")
}

func TestPickerWithGatewayFilter(t *testing.T) {
	m := newPickerMesh(t)
	kept := meshtest.Annotated(meshtest.Object("EnvoyFilter", "edge/keep", "priority: 1"),
		"envoyfilter.istio.io/referenced-services: shop/picker.shop.svc.cluster.local")
	m.filter(m.pool+m.picker+m.generated+kept, passes, "")
	m.expect(passes, "HTTPRoute shop/llm routes to the service",
		"scope", "--host", "chat-ip-31e06f7d.shop", "--set-env", enableFilter, "-f", m.file(m.generated+m.picker))
	m.expect(passes, pickerFailure, "suggest", "--all", "-f", m.file(m.pool+m.picker))
	m.expect(passes, "does not name the picker", "suggest", "--all", "-f", m.file(m.picker))
}

func TestPoolIsNoDifferentService(t *testing.T) {
	m := newPickerMesh(t)
	sidecar := meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]")
	m.omits("Rerouted", "diff", m.file(m.pool+m.picker), m.file(m.pool+m.picker+sidecar), "--all")
	diverted := meshtest.Object("VirtualService", "shop/llm", "hosts: [llm-istio.edge.svc.cluster.local]",
		"http: [{route: [{destination: {host: web}}]}]")
	m.expect(breaks, "are routed to a different service",
		"diff", m.file(m.pool+m.picker), m.file(m.pool+m.picker+diverted), "--fail-on", "rerouted")
}

func TestUnknownPicker(t *testing.T) {
	m := newPickerMesh(t)
	const doubt = "might be the endpoint picker of InferencePool chat"
	m.filter(m.picker, noVerdict, doubt)
	m.diff(m.picker, m.hiddenPicker(), noVerdict, doubt)
	m.diff(m.hiddenPicker(), m.picker, passes, "")
	other := meshtest.Object("Service", "tools/other", "ports: [{name: http, port: 80}]")
	m.diff(m.picker+other, m.picker+meshtest.Annotated(other, "networking.istio.io/exportTo: '.,shop'"), passes, "")

	m.shared = strings.Replace(m.shared, "namespace: shop, name: llm", "namespace: models, name: llm", 1)
	m.filter(strings.Replace(m.pool, "namespace: shop", "namespace: models", 1), noVerdict, "can hide picker.models.svc.cluster.local")
}
