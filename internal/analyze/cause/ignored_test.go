package cause_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestOtherRevision(t *testing.T) {
	const label = " metadata.labels[istio.io/rev]: revision canary"
	canary := func(resource string) string { return shop + meshtest.Labeled(resource, "istio.io/rev: canary") }
	checkCauses(t, func(f fixture) []result.Cause {
		return append(f.Ignored(f.proxy("ingress"), cartHost), f.IgnoredPolicies(f.proxy("cart"))...)
	}, []row{
		{"same revision", shop + cartRule("") + gateway + policy(), ""},
		{"rule", canary(cartRule("")), "DestinationRule cart" + label},
		{"rule for another host", canary(object("DestinationRule", "shop/pay", "host: pay")), ""},
		{"Gateway", canary(gateway), "Gateway public" + label},
		{"policy", canary(policy()), "AuthorizationPolicy a" + label},
		{"policy for other pods", canary(policy("selector: {matchLabels: {app: pay}}")), ""},
	})
}

func TestGatewayAPIOfOtherRevision(t *testing.T) {
	const (
		label    = " metadata.labels[istio.io/rev]: revision canary"
		listener = "listeners: [{name: http, port: 80, protocol: HTTP}]"
		backend  = "rules: [{backendRefs: [{name: cart, namespace: shop, port: 80}]}]"
	)
	canary := func(resource string) string { return meshtest.Labeled(resource, "istio.io/rev: canary") }
	gatewayOf := func(class string) string {
		return gatewayAPI("Gateway", "edge/public", "gatewayClassName: "+class, "addresses: [{type: Hostname, value: ingress}]", listener,
			"allowedListeners: {namespaces: {from: All}}")
	}
	grant := func(from string) string {
		return gatewayAPI("ReferenceGrant", "shop/grant", "to: [{group: '', kind: Service}]",
			"from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: "+from+"}]")
	}
	base := shop + gatewayOf("istio")
	route := gatewayAPI("HTTPRoute", "edge/cart", "parentRefs: [{name: public}], hostnames: [shop.example]", backend)
	set := gatewayAPI("ListenerSet", "edge/more", "parentRef: {name: public}", strings.Replace(listener, "80", "81", 1))
	class := "---\n{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: own, labels: {istio.io/rev: canary}}," +
		" spec: {controllerName: istio.io/gateway-controller}}\n"
	tls := gatewayAPI("BackendTLSPolicy", "shop/tls", "targetRefs: [{group: '', kind: Service, name: cart}]",
		"validation: {hostname: cart.example, wellKnownCACertificates: System}")
	checkCauses(t, func(f fixture) []result.Cause { return f.Ignored(f.proxy("ingress"), "shop.example", cartHost) }, []row{
		{"same revision", base + route + grant("edge") + set + tls, ""},
		{"Gateway", shop + canary(gatewayOf("istio")) + route, ""},
		{"route", base + canary(route), "HTTPRoute cart" + label},
		{"route for another host", base + canary(strings.Replace(route, "shop.example", "a.example", 1)), ""},
		{"route of a ListenerSet", base + set + canary(strings.Replace(route, "name: public", "kind: ListenerSet, name: more", 1)),
			"HTTPRoute cart" + label},
		{"grant", base + route + canary(grant("edge")), "ReferenceGrant grant" + label},
		{"grant for other routes", base + route + canary(grant("front")), ""},
		{"ListenerSet", base + canary(set), "ListenerSet more" + label},
		{"BackendTLSPolicy", base + canary(tls), "BackendTLSPolicy tls" + label},
		{"GatewayClass", shop + gatewayOf("own") + class, "GatewayClass own" + label},
	})
}

// Among resources of the same age, istiod prefers the first name.
func TestShadowed(t *testing.T) {
	two := func(kind, spec, second string) string {
		return shop + object(kind, "shop/a", spec) + object(kind, "shop/b", spec, second)
	}
	const egress = "egress: [{hosts: [./*]}]"
	checkCauses(t, func(f fixture) []result.Cause {
		return append(f.ShadowedSidecars(f.proxy("cart")), cause.ShadowedPeerAuthentications(f.proxy("cart"))...)
	}, []row{
		{"Sidecars", two("Sidecar", egress, ""), "Sidecar b: shop/a"},
		{"more specific Sidecar", two("Sidecar", egress, "workloadSelector: {labels: {app: cart}}"), ""},
		{"PeerAuthentications", two("PeerAuthentication", "", ""), "PeerAuthentication b: shop/a"},
		{"more specific PeerAuthentication", two("PeerAuthentication", "", "selector: {matchLabels: {app: cart}}"), ""},
	})
	checkCauses(t, func(f fixture) []result.Cause { return f.UnappliedRules(f.proxy("web"), cartHost) }, []row{
		{"applied rule", shop + cartRule(""), ""},
		{"private rule", shop + cartRule("exportTo: [.]"), "DestinationRule cart spec.host: not exported"},
	})
}

func TestIgnoredGateways(t *testing.T) {
	tcp := object("Gateway", "edge/a", "selector: {app: ingress}", strings.Replace(httpServer, "HTTP", "TCP", 1))
	checkCauses(t, func(f fixture) []result.Cause { return f.SkippedServers(f.proxy("ingress"), 80, "shop.example") }, []row{
		{"one server", shop + gateway, ""},
		{"port in use", shop + tcp + gateway, "Gateway public spec.servers[0]: skips; Gateway a spec.servers[0]: precedence"},
	})
	manifests := shop + gateway + object("Gateway", "shop/own", "selector: {app: ingress}", httpServer)
	for scoped, want := range map[string]string{
		"false": "", "true": "Gateway own metadata.namespace; Deployment istiod env[PILOT_SCOPE_GATEWAY_TO_NAMESPACE]",
	} {
		f := open(t, manifests+istiod, map[string]string{"PILOT_SCOPE_GATEWAY_TO_NAMESPACE": scoped})
		compareCauses(t, cause.OutOfNamespaceGateways(f.proxy("ingress"), "shop.example"), want)
	}
}

var istiod = strings.Replace(meshtest.Labeled(meshtest.Workload{Name: "istio-system/istiod"}.String(), "app: istiod"),
	"name: app, image: app", "name: discovery, image: 'pilot:1.31.0', args: [discovery]", 1)

func TestIgnoredDelegates(t *testing.T) {
	root := shop + gateway +
		object("VirtualService", "edge/root", "hosts: [shop.example], gateways: [public], http: [{delegate: {name: leaf}}]")
	const dropped = "VirtualService root spec.http[0]: edge/leaf"
	checkCauses(t, func(f fixture) (causes []result.Cause) {
		for _, vs := range f.mesh.Views[0].VirtualServices {
			causes = append(causes, f.IgnoredDelegates(vs)...)
		}
		return causes
	}, []row{
		{"merged", root + object("VirtualService", "edge/leaf", toCart), ""},
		{"missing", root, dropped},
		{"with hosts", root + object("VirtualService", "edge/leaf", "hosts: [a.example]", toCart), dropped + "; VirtualService leaf spec.hosts"},
	})
}

func TestIdleBackendTLS(t *testing.T) {
	forPort := func(name string) string {
		return shop + gatewayAPI("BackendTLSPolicy", "shop/tls", "targetRefs: [{group: '', kind: Service, name: cart, sectionName: "+name+"}]",
			"validation: {hostname: cart.example, wellKnownCACertificates: System}")
	}
	checkCauses(t, func(f fixture) []result.Cause { return f.IdleBackendTLS(f.Service(f.proxy("web"), cartHost)) }, []row{
		{"known port", forPort("http"), ""},
		{"unknown port", forPort("web"), "BackendTLSPolicy tls spec.targetRefs[0]"},
	})
}

func TestWaypointProblems(t *testing.T) {
	const label = "Namespace shop metadata.labels[istio.io/use-waypoint]: "
	enrolled := strings.Replace(ambientShop, meshtest.Ambient, meshtest.Ambient+", "+meshtest.UseWaypoint, 1)
	checkCauses(t, func(f fixture) []result.Cause {
		view := f.mesh.Views[0]
		return cause.WaypointProblems(new(view.ServiceWaypoint(view.ServicesByHost(cartHost)[0])), "shop")
	}, []row{
		{"usable", enrolled + meshtest.Waypoint("shop/waypoint"), ""},
		{"missing", enrolled, label + "shop/waypoint was not found"},
		{"only for workloads", enrolled + meshtest.Waypoint("shop/waypoint", "istio.io/waypoint-for: workload"), label + "waypoint-for"},
	})
}
