package meshtest

import (
	"math/rand/v2"
	"strings"
)

// Labels for ambient mode, in flow style.
const (
	Ambient     = "istio.io/dataplane-mode: ambient"
	NotAmbient  = "istio.io/dataplane-mode: none"
	UseWaypoint = "istio.io/use-waypoint: waypoint"
)

// Namespace returns a namespace with the given labels.
func Namespace(name string, labels ...string) string {
	return "---\napiVersion: v1\nkind: Namespace\nmetadata: {name: " + name + ", labels: {" + join(labels...) + "}}\n"
}

// Labeled adds labels, in flow style, to the result of Object.
func Labeled(object string, labels ...string) string {
	return strings.Replace(object, "metadata: {", "metadata: {labels: {"+join(labels...)+"}, ", 1)
}

// Waypoint returns the Gateway of a waypoint that every namespace can use. The name is namespace/name.
func Waypoint(name string, labels ...string) string {
	gateway := Object("Gateway", name, "gatewayClassName: istio-waypoint",
		"listeners: [{name: mesh, port: 15008, protocol: HBONE, allowedRoutes: {namespaces: {from: All}}}]")
	return Labeled(strings.Replace(gateway, "networking.istio.io/v1", "gateway.networking.k8s.io/v1", 1), labels...)
}

// NewRandomAmbient is like NewRandom, but mixes sidecars with ambient mode and waypoints. Its edits include migrations.
func NewRandomAmbient(seed uint64) *Random {
	r := &Random{rng: rand.New(rand.NewPCG(seed, 2)), ambient: true} //nolint:gosec // tests must be repeatable
	r.slots = r.generate()
	return r
}

// migrationSlots is the number of leading slots that decide which workloads use ambient mode and waypoints.
const migrationSlots = 3

func (r *Random) ambientObjects() []string {
	const sidecars = "istio-injection: enabled"
	const waypoints = "principals: [cluster.local/ns/shop/sa/waypoint, cluster.local/ns/front/sa/waypoint]"
	attached := func(name, target string) string {
		return r.maybe(35, Object("AuthorizationPolicy", name, "targetRefs: [{"+target+"}]", "action: "+r.oneOf("ALLOW", "DENY"),
			"rules: ["+join(r.rule(), r.maybe(50, r.rule()))+"]"))
	}
	return []string{
		Namespace("shop", r.oneOf(Ambient, Ambient, sidecars), r.maybe(70, UseWaypoint), r.maybe(15, "istio.io/use-waypoint-namespace: front"),
			r.maybe(40, "istio.io/ingress-use-waypoint: 'true'")),
		Namespace("front", r.oneOf(Ambient, Ambient, sidecars)),
		r.maybe(90, Waypoint("shop/waypoint", r.maybe(50, "istio.io/waypoint-for: all", "istio.io/waypoint-for: workload"))),
		attached("shop/for-cart", "group: '', kind: Service, name: cart"),
		attached("shop/for-waypoint", "group: gateway.networking.k8s.io, kind: Gateway, name: waypoint"),
		r.maybe(45, Object("AuthorizationPolicy", "shop/waypoints", "rules: [{from: [{source: {"+waypoints+"}}]}]")),
		r.maybe(15, Object("NetworkPolicy", "shop/ports", "podSelector: {}", "ingress: [{ports: [{port: "+r.oneOf("8080", "15008")+"}]}]")),
	}
}
