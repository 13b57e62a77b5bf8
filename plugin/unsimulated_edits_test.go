package plugin_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// blocksUntilAccepted expects an INCOMPLETE result with a text, which --accept covers.
func (m outageMesh) blocksUntilAccepted(base, head, text string) {
	m.Helper()
	args := []string{"diff", m.file(base), m.file(head), "--fail-on", "lost", "--accepted", m.TempDir()}
	m.expect(noVerdict, text, args...)
	m.expect(passes, "", append(args, "--accept", "Intended.")...)
	m.expect(passes, "ACCEPTED", args...)
}

func TestRulesThatNameVirtualMachines(t *testing.T) {
	m := newOutageMesh(t)
	vm := machine("labels: {app: billing}", "serviceAccount: billing")
	from := func(source string) string { return "{from: [{source: {" + source + "}}]}" }
	policy := func(action string, rules ...string) string {
		return meshtest.Object("AuthorizationPolicy", "shop/cart", "selector: {matchLabels: {app: cart}}", "action: "+action,
			"rules: ["+strings.Join(rules, ", ")+"]")
	}
	billing, stranger := from("principals: [cluster.local/ns/vm/sa/billing]"), from("principals: [cluster.local/ns/vm/sa/other]")
	pods := from("namespaces: [shop, edge]")
	const denied = "might deny the requests of virtual machine vm/billing-1"
	m.blocksUntilAccepted(vm, vm+policy("DENY", billing), denied)
	m.diff(vm, vm+policy("DENY", from("namespaces: [vm]")), noVerdict, denied)
	m.diff(vm+policy("ALLOW", pods, billing), vm+policy("ALLOW", pods), breaks, "vm/sa/billing")
	m.diff(vm, vm+policy("DENY", stranger), passes, "")
	m.diff(vm+policy("DENY", billing), vm+policy("DENY", billing, stranger), passes, "")
	m.diff(vm+policy("DENY", billing), vm, passes, "")
	m.diff(vm+policy("ALLOW", pods), vm+policy("ALLOW", pods, billing), passes, "")
	m.diff(vm+policy("ALLOW", pods, billing), vm+policy("ALLOW", from("namespaces: [shop, edge, vm]")), passes, "")
	m.diff(vm+policy("ALLOW", pods, billing), vm, passes, "")
	m.diff("", vm+policy("DENY", billing), passes, "")

	vm = strings.Replace(vm, "port: 8080", "port: 5432", 1)
	meshWide := func(port, source string) string {
		return meshtest.Object("AuthorizationPolicy", "istio-system/ports", "action: DENY",
			"rules: [{to: [{operation: {ports: ['"+port+"']}}], from: ["+source+"]}]")
	}
	m.blocksUntilAccepted(vm, vm+meshWide("5432", ""), "port 5432, which virtual machine vm/billing-1 serves")
	m.diff(vm, vm+meshWide("23", ""), passes, "")
	m.diff(vm, vm+meshWide("5432", "{source: {namespaces: [guests]}}"), passes, "")
	m.diff(vm+meshWide("5432", ""), vm, passes, "")
	m.diff("", vm+meshWide("5432", ""), passes, "")
}

func TestRenderedInjector(t *testing.T) {
	m := newOutageMesh(t)
	mesh := m.shared
	m.shared = ""
	with := func(istiod, proxy, templates string) string {
		return strings.Replace(mesh, "pilot:1.32.0", "pilot:"+istiod, 1) + fmt.Sprintf(`---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio-sidecar-injector, namespace: istio-system}
data:
  config: 'templates: {%s}'
  values: '{"global": {"tag": "%s"}}'
`, templates, proxy)
	}
	base, oldProxy := with("1.31.0", "1.31.0", "sidecar: a"), with("1.31.0", "1.24.0", "sidecar: a")
	m.blocksUntilAccepted(base, with("1.31.0", "1.31.0", "sidecar: b"), "the injection template sidecar changed")
	m.blocksUntilAccepted(base, oldProxy, "a proxy of Istio 1.24.0, but istiod has version 1.31.0")
	m.diff(base, with("1.31.1", "1.31.1", "sidecar: b"), passes, "")
	m.diff(base, with("1.32.0", "1.32.0", "sidecar: b"), passes, "")
	m.diff(base, with("1.32.0", "1.31.0", "sidecar: a"), passes, "")
	m.diff(base, with("1.31.0", "1.31.2", "sidecar: a, spire: b"), passes, "")
	m.diff(oldProxy, base, passes, "")
	m.diff(oldProxy, oldProxy+m.app("shop/other", ""), passes, "")
}

func TestAcceptedProxyInGrowingMesh(t *testing.T) {
	m := newOutageMesh(t)
	added, accepted := meshtest.Namespaces("new")+m.app("new/one", ""), t.TempDir()
	args := func(head string) []string {
		return []string{"diff", m.file(""), m.file(head), "--fail-on", "size>10kB", "--accepted", accepted}
	}
	m.expect(passes, "", append(args(added), "--accept", "Intended.")...)
	unrelated := ""
	for port := 7000; port < 7005; port++ { // more than a step of 25%
		unrelated += meshtest.Object("Service", fmt.Sprint("shop/s", port), fmt.Sprintf("ports: [{name: http, port: %d}]", port))
	}
	m.expect(breaks, "but that proxy now receives", args(added+unrelated)...)
}

func TestInitMarksAssumedGateway(t *testing.T) {
	commitAll(t, storefront.with(repository{"edge.yaml": meshtest.Object("Gateway", "edge/public", "selector: {istio: ingressgateway}",
		"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]")}))
	outageMesh{T: t}.expect(passes, "ingressgateway (assumed)", "init")
}
