package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestDelegateWithoutRoot(t *testing.T) {
	delegate := func(routes ...string) string {
		return meshtest.Object("VirtualService", "shop/part", "http: ["+strings.Join(routes, ", ")+"]")
	}
	route := func(prefix, fields string) string {
		return "{match: [{uri: {prefix: " + prefix + "}}], " + fields + "}"
	}
	to := func(destination string) string { return "route: [{destination: {host: " + destination + "}}]" }
	split := func(subset, kept, moved string) string {
		return delegate(route("/cart",
			"route: [{destination: {host: cart}, weight: "+kept+"}, {destination: {host: cart, subset: "+subset+"}, weight: "+moved+"}]"))
	}
	cart, web, gone := route("/cart", to("cart")), route("/", to("web")), route("/cart/old", "directResponse: {status: 410}")
	base := delegate(cart, web)
	withCart := func(fields string) string { return delegate(route("/cart", fields), web) }
	subsets := meshtest.Object("DestinationRule", "shop/cart", "host: cart",
		"subsets: [{name: running, labels: {app: cart}}, {name: empty, labels: {version: next}}]")
	blocked := func(name, base, head string) lawCase {
		return lawCase{name: name, base: base, head: head, want: noVerdict, pattern: "its root is not in"}
	}
	runLawCases(t, lawMesh+subsets, []lawCase{
		{name: "new route", base: base, head: delegate(cart, route("/orders", to("cart")), web)},
		{name: "header", base: base, head: withCart("headers: {response: {set: {a: b}}}, " + to("cart"))},
		{name: "full host name", base: base, head: withCart(to("cart.shop.svc.cluster.local"))},
		{name: "weights", base: split("running", "90", "10"), head: split("running", "10", "90")},
		{name: "first traffic for a subset", base: split("running", "100", "0"), head: split("running", "50", "50")},
		{name: "repaired host", base: withCart(to("crat")), head: base},
		{name: "unchanged direct response", base: delegate(gone, cart), head: delegate(gone, cart, route("/orders", to("cart")))},
		blocked("first traffic for an empty subset", split("empty", "100", "0"), split("empty", "50", "50")),
		blocked("more traffic for an undefined subset", split("typo", "90", "10"), split("typo", "50", "50")),
		blocked("subset of a rule elsewhere", withCart(to("web, subset: v1")), withCart(to("wbe.other.svc.cluster.local"))),
		blocked("deleted route", base, delegate(web)),
		blocked("hidden route", base, delegate(web, cart)),
		blocked("wider match", base, delegate(route("/c", to("cart")), web)),
		blocked("second match", base, strings.Replace(base, "/cart}}", "/cart}}, {uri: {prefix: /basket}}", 1)),
		blocked("another route's backend", base, withCart(to("web"))),
		blocked("new destination", delegate(cart), base),
		blocked("new direct response", base, delegate(gone, cart, web)),
		blocked("fault", base, withCart("fault: {abort: {httpStatus: 503, percentage: {value: 100}}}, "+to("cart"))),
		blocked("rewrite", base, withCart("rewrite: {uri: /}, "+to("cart"))),
		blocked("exportTo", base, strings.Replace(base, "http: [", "exportTo: [.], http: [", 1)),
	})
}

// Without the root, a shift passes only if the new pods accept all that the old ones did.
func TestDelegateShiftsToOtherPods(t *testing.T) {
	split := func(old, next string) string {
		return meshtest.Object("VirtualService", "shop/part", "http: [{route: [{destination: {host: pay, subset: v1}, weight: "+old+"}, "+
			"{destination: {host: pay, subset: v2}, weight: "+next+"}]}]")
	}
	pods := func(version, port string) string {
		return meshtest.Workload{Name: "shop/pay-" + version, Ports: "{containerPort: " + port + "}"}.String()
	}
	istio := func(version string, spec ...string) string {
		selector := "selector: {matchLabels: {version: " + version + ", app: pay}}"
		return meshtest.Object("AuthorizationPolicy", "shop/pay-"+version, append(spec, selector)...)
	}
	network := func(version, rules string) string {
		return meshtest.Object("NetworkPolicy", "shop/pay-"+version, "ingress: ["+rules+"]",
			"podSelector: {matchExpressions: [{key: version, operator: In, values: ["+version+"]}], matchLabels: {app: pay}}")
	}
	const edge, office = "rules: [{from: [{source: {namespaces: [edge]}}]}]", "rules: [{from: [{source: {namespaces: [office]}}]}]"
	const anyPod = "{from: [{namespaceSelector: {}}]}"
	closed, both := meshtest.Object("AuthorizationPolicy", "shop/closed"), pods("v1", "8080")+pods("v2", "8080")
	shift := func(name, rest string, want int) lawCase {
		return lawCase{name: name, base: rest + split("100", "0"), head: rest + split("0", "100"), want: want}
	}
	service := meshtest.Object("Service", "shop/pay", "selector: {app: pay}", "ports: [{name: http, port: 80, targetPort: 8080}]") +
		meshtest.Object("DestinationRule", "shop/pay", "host: pay",
			"subsets: [{name: v1, labels: {version: v1}}, {name: v2, labels: {version: v2}}]")
	runLawCases(t, lawMesh+service, []lawCase{
		shift("no policy", both, passes),
		shift("equal policies", both+closed+istio("v1", edge)+istio("v2", edge), passes),
		shift("only the old pods are restricted", both+istio("v1", edge), passes),
		shift("more clients", both+istio("v1", edge)+istio("v2", strings.Replace(edge, "edge", "edge, office", 1)), passes),
		shift("equal NetworkPolicies", both+network("v1", anyPod)+network("v2", anyPod), passes),
		shift("neither lists the port", pods("v1", "9090")+pods("v2", "9090"), passes),
		shift("only the old pods are allowed", both+closed+istio("v1", edge), noVerdict),
		shift("other clients", both+istio("v1", edge)+istio("v2", office), noVerdict),
		shift("DENY policy", both+istio("v2", edge, "action: DENY"), noVerdict),
		shift("NetworkPolicy", both+network("v1", anyPod)+network("v2", ""), noVerdict),
		shift("another port", pods("v1", "8080")+pods("v2", "9090"), noVerdict),
	})
}

// A Service without pods answered no request, so no gateway can lose one.
func TestCorrectedSelectorBehindMissingGateway(t *testing.T) {
	search := func(app string) string {
		return meshtest.Object("Service", "shop/search", "selector: {app: "+app+"}", "ports: [{name: http, port: 80, targetPort: 8080}]")
	}
	mesh := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/search", Ports: "{containerPort: 8080}"}.String() +
		meshtest.Object("AuthorizationPolicy", "shop/search", "selector: {matchLabels: {app: search}}",
			"rules: [{from: [{source: {namespaces: [shop, edge]}}]}]") +
		appWithService("shop/web") + publicRoute("shop/site", "www.example.com", "web") + publicRoute("shop/find", "find.example.com", "search")
	runLawCases(t, mesh, []lawCase{
		{name: "corrected", base: search("serach"), head: search("search")},
		{name: "misspelled", base: search("search"), head: search("serach"), want: breaks},
	})
}

func TestWorkingAdditionsAreNoMistakes(t *testing.T) {
	stats := meshtest.Object("Service", "shop/stats", "selector: {app: cart}",
		"ports: [{name: http-stats, port: 15090, targetPort: http-envoy-prom}]")
	plain := meshtest.Namespace("plain", "istio-injection: disabled") + appWithService("plain/cart")
	pay := func(ports string) string {
		return meshtest.Workload{Name: "shop/pay"}.String() +
			meshtest.Object("Service", "shop/pay", "selector: {app: pay}", "ports: [{name: tcp-jmx, port: 9999}"+ports+"]") +
			meshtest.Object("AuthorizationPolicy", "shop/pay", "selector: {matchLabels: {app: pay}}",
				"rules: [{to: [{operation: {methods: [GET]}}]}]")
	}
	const http = ", {name: http, port: 8080}"
	denying := func(operation string) string {
		return replacedOnce(t, pay(http), "rules: [{to: [{operation: {methods: [GET]}", "action: DENY, rules: [{to: [{operation: "+operation)
	}
	runLawCases(t, lawMesh, []lawCase{
		{name: "sidecar's port", head: stats, absent: "MA1020"},
		{name: "no sidecar", base: plain, head: plain + strings.Replace(stats, "shop", "plain", 1), want: breaks, pattern: "MA1020"},
		{name: "closed port", head: pay(http)},
		{name: "closed port with a client", head: pay(http) + clientOf("shop/probe", "tcp://pay:9999", ""), want: breaks},
		{name: "DENY rule closes a port", head: denying("{paths: [/admin]}"), want: breaks, pattern: "MA1016"},
		{name: "DENY rule names its port", head: denying("{paths: [/admin], ports: ['8080']}"), absent: "MA1016"},
		{name: "no open port", head: pay(""), want: breaks, pattern: "MA1016"},
	})
}

func TestWiderPolicyForMissingAmbientPods(t *testing.T) {
	policy := func(namespaces string) string {
		return meshtest.Object("AuthorizationPolicy", "books/ledger", "rules: [{from: [{source: {namespaces: ["+namespaces+"]}}]}]")
	}
	const ambient = "istio.io/dataplane-mode: ambient"
	runLawCases(t, meshtest.Namespace("shop", ambient)+meshtest.Namespace("books", ambient)+appWithService("shop/web"), []lawCase{
		{name: "wider", base: policy("shop"), head: policy("shop, office")},
		{name: "admitted", base: policy("shop"), head: policy("shop, office"), conditions: "admitted", want: noVerdict},
		{name: "narrower", base: policy("shop, office"), head: policy("shop"), want: noVerdict},
		{name: "first policy", head: policy("shop"), want: noVerdict},
	})
}

func TestDeclaringAGRPCPort(t *testing.T) {
	redeclared := func(name, probes, clients string, want int) lawCase {
		server := withContainer(meshtest.Workload{Name: "shop/login"}.String(), probes) + clients
		service := func(protocol string) string {
			return meshtest.Object("Service", "shop/login", "selector: {app: login}", "ports: [{name: "+protocol+", port: 81, targetPort: 5557}]")
		}
		return lawCase{name: name, base: server + service("http"), head: server + service("grpc"), want: want}
	}
	const grpc, tcp = "readinessProbe: {grpc: {port: 5557}}", "readinessProbe: {tcpSocket: {port: 5557}}"
	route := ingressGateway + strings.Replace(publicRoute("shop/login", "login.example.com", "login"), "80", "81", 1)
	runLawCases(t, lawMesh, []lawCase{
		redeclared("probe", grpc, "", passes),
		redeclared("probe behind a gateway", grpc, route, passes),
		redeclared("URL", tcp, clientOf("shop/console", "grpc://login:81", ""), passes),
		redeclared("no evidence", tcp, "", noVerdict),
		redeclared("probe of another port", strings.Replace(grpc, "5557", "81", 1), "", noVerdict),
		redeclared("HTTP probe too", grpc+", livenessProbe: {httpGet: {port: 5557}}", "", noVerdict),
		redeclared("HTTP client too", grpc, clientOf("shop/console", "http://login:81/users", ""), noVerdict),
	})
}
