package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

const poolRequest = "edge/llm-istio http://llm.example.org/"

// poolParts has the manifests that pickerMesh shares, so that a test can omit each of them.
type poolParts struct {
	pickerMesh
	route, servers, pickerPods string
}

func newPoolParts(t *testing.T) poolParts {
	m := poolParts{pickerMesh: newPickerMesh(t)}
	m.route = m.object("gateway.networking.k8s.io/v1", "HTTPRoute", "shop/llm", "parentRefs: [{name: llm, namespace: edge}]",
		"rules: [{backendRefs: [{group: inference.networking.k8s.io, kind: InferencePool, name: chat}]}]")
	m.servers = meshtest.Workload{Name: "shop/chat", Ports: "{containerPort: 8000}"}.String()
	m.pickerPods = meshtest.Workload{Name: "shop/picker"}.String()
	m.shared = strings.NewReplacer(m.route, "", m.servers, "", m.pickerPods, "").Replace(m.shared)
	return m
}

func (m poolParts) working() string { return m.route + m.pool + m.servers + m.picker + m.pickerPods }

func (m poolParts) edited(old, replacement string) string {
	return strings.Replace(m.working(), old, replacement, 1)
}

func TestPoolServedByOperator(t *testing.T) {
	m := newPoolParts(t)
	set := m.object("leaderworkerset.x-k8s.io/v1", "LeaderWorkerSet", "shop/chat", "replicas: 1")
	operated := m.edited(m.servers, set)
	m.explain(poolRequest, operated, passes, "assuming that the pods")
	m.diff(operated, operated+m.app("tools/other", ""), passes, "")
	m.diff(operated, m.working(), passes, "")
	m.diff(m.working(), operated, noVerdict, "replaces the workload")
	m.diff(m.working(), m.edited(m.servers, strings.Replace(set, "name: chat", "name: other", 1)), breaks, "503 UH")
	m.diff(operated, strings.Replace(operated, "app: chat", "app: other", 1), noVerdict, "503 UH, but the workload")
	m.diff(operated, strings.Replace(operated, m.route, "", 1), breaks, "HTTPRoute shop/llm removed")
	m.diff(operated, m.edited(m.servers, ""), breaks, "503 UH")
	m.explain(poolRequest, m.edited(m.pickerPods, strings.Replace(set, "name: chat", "name: picker", 1)), passes, "is assumed to respond")
}

func TestNewRouteToPool(t *testing.T) {
	m := newPoolParts(t)
	const broken = "does not work"
	blocked := m.object("networking.k8s.io/v1", "NetworkPolicy", "shop/picker", "podSelector: {matchLabels: {app: picker}}")
	for _, test := range []struct {
		head   string
		status int
		text   string
	}{
		{m.working(), passes, "No new failures"},
		{m.route, passes, "No new failures"}, // another repository might deploy the pool
		{m.edited("InferencePool, name: chat", "InferencePool, name: chta"), breaks, broken},
		{m.edited("{name: picker, port", "{name: pickr, port"), breaks, broken},
		{m.edited("number: 9002", "number: 9003"), breaks, broken},
		{m.edited(m.pickerPods, ""), breaks, broken},
		{m.working() + blocked, breaks, broken},
		{m.edited("{name: picker, port", "{failureMode: FailOpen, name: picker, port") + blocked, passes, "No new failures"},
	} {
		m.expect(test.status, test.text, "diff", m.file(""), m.file(test.head), "--fail-on", "lost,unreachable")
	}
	toWeb := strings.Replace(m.route, "group: inference.networking.k8s.io, kind: InferencePool, name: chat", "name: web, port: 80", 1)
	m.diff(strings.Replace(toWeb, "name: llm}", "name: old}", 1), m.route, noVerdict, "InferencePool")
}

// With FailClose, Envoy's ext_proc filter responds with 500 if its gRPC call fails (GWA-52).
func TestPickerThatCannotRespond(t *testing.T) {
	m := newPoolParts(t)
	const failure = "its call to the endpoint picker of InferencePool shop/chat fails"
	dead := m.edited(m.pickerPods, "")
	m.explain(poolRequest, dead, breaks, failure)
	m.explain(poolRequest, strings.Replace(dead, "{name: picker, port", "{failureMode: FailOpen, name: picker, port", 1), passes, "Works")
	m.diff(m.working(), dead, breaks, "cannot call the endpoint picker")
	m.diff(dead, m.working(), passes, "")
	allow := func(path string) string {
		return m.working() + meshtest.Object("AuthorizationPolicy", "shop/picker", "selector: {matchLabels: {app: picker}}",
			"rules: [{to: [{operation: {methods: [POST], paths: ['"+path+"']}}]}]")
	}
	m.explain(poolRequest, allow("/health"), breaks, failure)
	m.explain(poolRequest, allow("/envoy.service.ext_proc.v3.ExternalProcessor/*"), passes, "Works")
}

func TestPickerLosesTLS(t *testing.T) {
	m := newPoolParts(t)
	plain := m.edited(m.pickerPods, meshtest.Workload{Name: "shop/picker", Labels: "sidecar.istio.io/inject: 'false'"}.String())
	rule := meshtest.Object("DestinationRule", "edge/picker", "host: picker.shop.svc.cluster.local", "exportTo: [.]",
		"trafficPolicy: {tls: {mode: SIMPLE, insecureSkipVerify: true}}")
	m.diff(plain+rule, plain, noVerdict, "accepts plaintext instead of TLS")
	m.diff(plain, plain+rule, passes, "")
}

func TestRemovalBehindUnmodeledPool(t *testing.T) {
	m := newPoolParts(t)
	const withoutPods = "removes the last pod that InferencePool"
	// These pods also serve the picker, whose loss is proven.
	m.expect(breaks, withoutPods, "diff", "--base", compatDir+"8d1d46cd/pool.snap", "--delete", "deployment/llm/chat", "--fail-on", "lost")

	alpha := strings.Replace(m.route, ".k8s.io, kind", ".x-k8s.io, kind", 1) + m.picker + m.pickerPods +
		m.object("inference.networking.x-k8s.io/v1alpha2", "InferencePool", "shop/chat", "selector: {app: chat}", "extensionRef: {name: picker}")
	flags := []string{"--fail-on", "lost", "--istio-version", "1.27.9"}
	m.expect(noVerdict, withoutPods, append([]string{"diff", m.file(alpha + m.servers), m.file(alpha)}, flags...)...)
	m.expect(passes, "", append([]string{"diff", m.file(alpha), m.file(alpha + m.servers)}, flags...)...)

	owner := m.object("serving.kserve.io/v1alpha1", "LLMInferenceService", "shop/chat", "replicas: 1")
	m.diff(m.route+owner, m.route, noVerdict, "whose operator might create InferencePool chat")
	m.diff(m.route+owner+strings.Replace(owner, "name: chat", "name: code", 1), m.route+owner, passes, "")
}

func TestPoolCauses(t *testing.T) {
	m := newPoolParts(t)
	m.explain(poolRequest, m.route, noVerdict, "spec.rules[0].backendRefs[0]: requests to InferencePool shop/chat are not modeled")
	m.explain(poolRequest, m.route, noVerdict, "depends on an InferencePool")
	m.explain(poolRequest, m.edited("number: 8000", "number: 8001"), noVerdict, "spec.targetPorts: the pool has target port 8001")
}

// The versions come from the announcements of Istio's patch releases (GWA-54).
func TestEachBackendHasItsOwnPicker(t *testing.T) {
	m := newPoolParts(t)
	split := strings.Replace(m.route, "name: chat}", "name: chat, weight: 3}, {name: web, port: 80, weight: 1}", 1)
	hidden := m.file(split + m.pool + m.servers + m.hiddenPicker() + m.pickerPods)
	explain := append([]string{"explain", "-f", hidden}, strings.Fields(poolRequest)...)
	for _, version := range []string{"1.29.9", "1.30.6", "1.31.2", "1.32.0"} {
		m.expect(breaks, "500 for 75% of requests", append(explain, "--istio-version", version)...)
	}
	for _, version := range []string{"1.29.8", "1.30.5", "1.31.1"} { // the last backend has no picker
		m.expect(passes, "Works", append(explain, "--istio-version", version)...)
	}
	working := m.file(m.edited(m.route, split))
	m.expect(breaks, pickerFailure, "diff", working, hidden, "--fail-on", "lost", "--istio-version", "1.32.0")
	explain = append([]string{"explain", "-f", working, "--istio-version", "1.32.0"}, strings.Fields(poolRequest)...)
	m.expect(passes, "Works", explain...)
	m.omits("typed_per_filter_config", explain...)
}
