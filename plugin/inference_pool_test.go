package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// The expected results follow GWA-52 to GWA-55 in conformance/rules.md.
func TestPoolEdits(t *testing.T) {
	m := newPickerMesh(t)
	working := m.pool + m.picker
	snap := t.TempDir() + "/mesh.snap"
	m.expect(passes, "", "snapshot", "-o", snap, "-f", m.file(working))
	for _, test := range []struct {
		old, edited string
		status      int
		text        string
	}{
		{"app: chat", "app: chat", passes, "No difference"},
		{"app: chat", "app: chta", breaks, "InferencePool shop/chat"},
		{"{number: 8000}", "{number: 8001}", breaks, "port 8001"},
		{"number: 9002", "number: 9003", breaks, "no port 9003"},
		{"name: picker", "name: picker, failureMode: FailOpen", passes, "No new failures"},
		{", port: {number: 9002}", "", noVerdict, "endpointPickerRef with a port"},
	} {
		head := strings.Replace(m.pool, test.old, test.edited, 1) + m.picker
		m.diff(working, head, test.status, test.text)
		m.expect(test.status, test.text, "diff", "--on", snap, "-f", m.file(head), "--fail-on", "lost")
		if test.status == breaks {
			m.diff(head, working, passes, "")
			m.diff(working+m.generated, head+m.generated, breaks, test.text) // an export has the outdated Service
		}
	}
	m.diff(working, m.picker, breaks, "500 NC")
	m.expect(breaks, "500 NC", "diff", "--on", snap, "--delete", "inferencepool/shop/chat", "--fail-on", "lost")
	m.expect(breaks, "503 UH", "diff", "--on", snap, "--delete", "deployment/shop/chat", "--fail-on", "lost")
	m.diff(m.picker, working, passes, "")
	m.diff(working, working+meshtest.Object("Sidecar", "tools/default", "egress: [{hosts: [./*]}]"), passes, "")
}

func TestPoolWithTwoPorts(t *testing.T) {
	m := newPickerMesh(t)
	m.shared = strings.Replace(m.shared, "{containerPort: 8000}", "{containerPort: 8000}, {containerPort: 8001}", 1)
	two := strings.Replace(m.pool, "{number: 8000}", "{number: 8000}, {number: 8001}", 1) + m.picker
	m.diff(m.pool+m.picker, two, passes, "")
	m.lint(two, "")
	m.explain("edge/llm-istio http://llm.example.org/", two, passes, "2 endpoints of chat-ip-31e06f7d.shop")
	m.explain("edge/llm-istio http://llm.example.org/ --istio-version 1.28.1", two, passes, "2 endpoints")
}

func TestPoolIsNamedInsteadOfItsService(t *testing.T) {
	m := newPickerMesh(t)
	m.expect(passes, "InferencePool shop/chat", "scope", "--by", "resource", "-f", m.file(m.pool+m.picker))
	m.lint(strings.Replace(m.pool, "app: chat", "app: chta", 1)+m.picker, "InferencePool selects no pods")
}

func TestPoolServiceNeedsIstiosRoute(t *testing.T) {
	m := newPickerMesh(t)
	const service = "chat-ip-31e06f7d"
	m.expect(passes, service, "complete", "-f", m.file(m.pool))
	for _, edit := range [][2]string{
		{"gatewayClassName: istio", "gatewayClassName: other"},
		{"INFERENCE_EXTENSION, value: 'true'", "INFERENCE_EXTENSION, value: 'false'"},
		{"kind: InferencePool, name: chat", "kind: InferencePool, name: code"},
	} {
		other := outageMesh{t, strings.Replace(m.shared, edit[0], edit[1], 1)}
		m.omits(service, "complete", "-f", other.file(m.pool))
	}
}

// A route alone gives a second gateway the ext_proc filter, so diff cannot keep that gateway's listeners.
func TestPoolRouteChangesListeners(t *testing.T) {
	m := newPickerMesh(t)
	const api = "gateway.networking.k8s.io/v1"
	route := func(backend string) string {
		return m.object(api, "HTTPRoute", "shop/second", "parentRefs: [{name: second}]", "rules: [{backendRefs: ["+backend+"]}]")
	}
	common := m.pool + m.picker +
		m.object(api, "Gateway", "shop/second", "gatewayClassName: istio", "listeners: [{name: http, port: 80, protocol: HTTP}]")
	base := common + route("{name: web, port: 80}")
	head := common + route("{group: inference.networking.k8s.io, kind: InferencePool, name: chat}")
	m.expect(passes, "listener 0.0.0.0_80", "diff", m.file(base), m.file(head), "--fail-on", "lost", "--all")
}

// Format 16 has only the name of the flag, and lacks the Service of a pool from manifests.
func TestCompatPoolSnapshot(t *testing.T) {
	const snap, manifests = compatDir + "8d1d46cd/pool.snap", compatDir + "8d1d46cd/pool.yaml"
	m := outageMesh{T: t}
	m.expect(noVerdict, "InferencePool", "explain", "llm/inference-istio", "http://llm.example.org/", "-f", snap)
	m.expect(passes, "", "diff", snap, manifests, "--fail-on", "lost,unreachable,rerouted")
	m.omits("INFERENCE_EXTENSION", "diff", snap, manifests, "--all")
	m.expect(passes, "No difference", "diff", "--on", snap, "-f", manifests)
	m.expect(noVerdict, "becomes invalid", "diff", "--on", snap, "--delete", "inferencepool/llm/chat", "--fail-on", "lost")
}
