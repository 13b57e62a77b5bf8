package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func machine(fields ...string) string {
	return "---\n{apiVersion: v1, kind: Namespace, metadata: {name: vm}}\n" +
		meshtest.Object("Service", "vm/billing", "selector: {app: billing}", "ports: [{name: http, port: 8080}]") +
		meshtest.Object("WorkloadEntry", "vm/billing-1", append([]string{"address: 10.1.0.5"}, fields...)...)
}

func (m outageMesh) policy(kind, name string, spec ...string) string {
	return m.object("security.istio.io/v1", kind, name, spec...)
}

// An entry has a sidecar according to getTLSModeFromWorkloadEntry in Istio's pilot/pkg/serviceregistry/serviceentry/conversion.go.
func TestPoliciesOfVirtualMachines(t *testing.T) {
	m := newOutageMesh(t)
	const selected, onlyOps = "selector: {matchLabels: {app: billing}}", "rules: [{from: [{source: {namespaces: [ops]}}]}]"
	const request = "shop/web http://billing.vm:8080"
	vm := machine("labels: {app: billing}", "serviceAccount: billing")
	lock := m.policy("AuthorizationPolicy", "vm/lock", selected, onlyOps)
	for entry, status := range map[string]int{
		vm: noVerdict,
		machine("labels: {app: billing, security.istio.io/tlsMode: istio}"):                               noVerdict,
		machine("labels: {app: billing, security.istio.io/tlsMode: disabled}", "serviceAccount: billing"): passes,
		machine("labels: {app: billing}"):                                                                 passes,
	} {
		m.diff(entry, entry+lock, status, "")
		m.explain(request, entry+lock, status, "")
	}
	const named = "virtual machine vm/billing-1"
	m.diff(vm, vm+m.policy("PeerAuthentication", "vm/default", "mtls: {mode: STRICT}"), noVerdict, named)
	m.diff(vm, vm+m.policy("RequestAuthentication", "vm/jwt", selected, "jwtRules: [{issuer: a, jwks: '{\"keys\":[]}'}]"), noVerdict, named)
	forV2 := m.policy("AuthorizationPolicy", "vm/lock", "selector: {matchLabels: {version: v2}}", onlyOps)
	m.diff(vm+forV2, machine("labels: {app: billing, version: v2}", "serviceAccount: billing")+forV2, noVerdict, named)

	m.diff(vm, vm+m.policy("AuthorizationPolicy", "istio-system/lock", selected, onlyOps), noVerdict, named)
	group := meshtest.Object("WorkloadGroup", "vm/billing", "metadata: {labels: {app: billing}}", "template: {serviceAccount: billing}")
	m.diff(group, group+lock, noVerdict, "virtual machine vm/billing")
	ingress := meshtest.Object("Sidecar", "vm/billing", "workloadSelector: {labels: {app: billing}}",
		"ingress: [{port: {number: 8080, name: http, protocol: HTTP}, defaultEndpoint: '127.0.0.1:9'}]")
	m.diff(vm, vm+ingress, noVerdict, named)
	m.omits("MA2006", "lint", "-f", m.file(vm+ingress+m.app("vm/other", "")))

	strict := m.policy("PeerAuthentication", "vm/default", "mtls: {mode: STRICT}")
	plaintext := meshtest.Object("DestinationRule", "vm/billing", "host: billing", "trafficPolicy: {tls: {mode: DISABLE}}")
	m.explain(request, vm+strict, passes, "")
	m.explain(request, vm+strict+plaintext, breaks, "whose sidecar requires mutual TLS")
	m.diff(vm+strict, vm+strict+plaintext, breaks, "billing.vm")
	m.diff(vm, vm+plaintext, passes, "")
	permissive := strings.Replace(strict, "STRICT", "PERMISSIVE", 1)
	m.diff(vm, vm+permissive, passes, "")
	m.diff(vm+strict+plaintext, vm+permissive+plaintext, passes, "")

	m.diff(vm, vm+forV2, passes, "")
	m.diff(vm, vm+meshtest.Annotated(lock, "istio.io/dry-run: 'true'"), passes, "")
	m.diff(vm+lock, vm+strings.Replace(lock, "[ops]", "[ops, shop]", 1), passes, "")
	m.diff(vm+lock, vm+lock+m.app("shop/other", ""), passes, "")
	m.diff("", vm+lock, passes, "")
	m.diff(vm, vm+m.policy("PeerAuthentication", "istio-system/mesh", "mtls: {mode: PERMISSIVE}"), passes, "")

	m.expect(passes, "whose policies are not evaluated", "access", "-f", m.file(vm+lock), "-o", "json")
	m.omits("not evaluated", "access", "-f", m.file(vm))
	m.expect(passes, "omit 1 virtual machine", "scope", "-f", m.file(vm))
	m.expect(passes, "omit 1 virtual machine", "capacity", "-f", m.file(vm))
	m.omits("virtual machine", "scope", "--all", "-f", m.file(machine("labels: {app: billing}")))
}

func TestProxylessLimitationIsShown(t *testing.T) {
	m := newOutageMesh(t)
	client := m.app("shop/rpc", "inject.istio.io/templates: grpc-agent")
	rule := meshtest.Object("DestinationRule", "shop/rpc", "host: rpc", "trafficPolicy: {loadBalancer: {simple: ROUND_ROBIN}}")
	m.diff(client, client+rule, passes, "proxyless gRPC clients are checked as if they had a sidecar")
	m.diff(m.app("shop/rpc", ""), client, passes, "proxyless gRPC clients are checked as if they had a sidecar")
	m.omits("proxyless gRPC clients", "diff", m.file(client), m.file(client+m.app("shop/other", "")), "--all")
	m.omits("proxyless", "diff", m.file(m.app("shop/rpc", "")), m.file(m.app("shop/rpc", "")+rule), "--all")
}
