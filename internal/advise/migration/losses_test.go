package migration

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func document(apiVersion, kind, name, spec string) string {
	namespace, own, _ := strings.Cut(name, "/")
	return "---\n{apiVersion: " + apiVersion + ", kind: " + kind +
		", metadata: {name: " + own + ", namespace: " + namespace + "}, " + spec + "}\n"
}

func withContainer(name, fields string) string {
	return strings.Replace(deployment(name), "image: app,", "image: app, "+fields+",", 1)
}

func TestLosses(t *testing.T) {
	const gatewayAPI = "gateway.networking.k8s.io/v1"
	getOnly := authorize("shop/cart", "ALLOW", anyGET)
	ingress := document("networking.k8s.io/v1", "Ingress", "shop/public",
		"spec: {ingressClassName: alb, defaultBackend: {service: {name: cart, port: {number: 80}}}}")
	foreignRoute := document(gatewayAPI, "Gateway", "shop/edge",
		"spec: {gatewayClassName: eg, listeners: [{name: h, port: 80, protocol: HTTP}]}") +
		document(gatewayAPI, "HTTPRoute", "shop/public", "spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: cart, port: 80}]}]}")
	mirror := routes("shop/shadow", "mirror: {host: pay.shop.svc.cluster.local}") + app("shop/pay")
	for name, c := range map[string]struct {
		added          string
		decision, risk string
	}{
		"Ingress":                  {added: ingress + getOnly, decision: "from outside the mesh"},
		"Ingress with an L4 rule":  {added: ingress + authorize("shop/cart", "ALLOW", anyGET, "{}")},
		"Ingress without a policy": {added: ingress},
		"another vendor's Gateway": {added: foreignRoute + getOnly, decision: "from outside the mesh"},
		"OpenShift Route": {
			added:    document("route.openshift.io/v1", "Route", "shop/public", "spec: {to: {kind: Service, name: cart}}") + getOnly,
			decision: "from outside the mesh",
		},
		"waits for the sidecar": {added: withContainer("shop/job", `args: ["nc -z 127.0.0.1 15021"]`), decision: "15021"},
		"hook":                  {added: withContainer("shop/job", "lifecycle: {preStop: {httpGet: {port: 15020}}}"), decision: "15020"},
		"script": {
			added: withContainer("shop/job", "envFrom: [{configMapRef: {name: run}}]") +
				document("v1", "ConfigMap", "shop/run", `data: {run: "curl -XPOST http://localhost:15000/quitquitquit"}`),
			decision: "15000",
		},
		"named address on an undeclared port": {
			added: withContainer("shop/job", "env: [{name: BROKER_URL, value: 'amqp://mq.vendor.example:5672'}]") +
				meshtest.Object("ServiceEntry", "shop/mq", "hosts: [mq.vendor.example], resolution: DNS",
					"ports: [{name: tls, number: 443, protocol: TLS}]"),
			decision: "mq.vendor.example:5672",
		},
		"another host's port": {added: withContainer("shop/job", `args: ["curl http://gateway.example:15021/"]`)},
		"local provider": {
			added: meshtest.MeshConfig(`defaultConfig: {proxyMetadata: {ISTIO_META_ENABLE_HBONE: "true"}}, `+
				"extensionProviders: [{name: opa, envoyExtAuthzGrpc: {service: opa.local, port: 9191}}]") +
				meshtest.Object("ServiceEntry", "shop/opa", "hosts: [opa.local], resolution: STATIC, endpoints: [{address: 127.0.0.1}]",
					"ports: [{name: grpc, number: 9191, protocol: GRPC}]") +
				meshtest.Object("AuthorizationPolicy", "shop/opa", "selector: {matchLabels: {app: cart}}, action: CUSTOM, provider: {name: opa}",
					"rules: [{}]"),
			decision: "loopback",
		},
		"mirror avoids a policy": {added: mirror + authorize("shop/pay", "ALLOW", getFrom("front/web")), decision: "would mirror"},
		"mirror is denied": {
			added: mirror + authorize("shop/pay", "ALLOW", "{"+fromClient("front/web")+"}"), risk: "shop/cart to shop/pay",
		},
		"shared limit": {
			added: meshtest.Object("DestinationRule", "shop/cart", "host: cart, trafficPolicy: {connectionPool: {tcp: {maxConnections: 7}}}"),
			risk:  "maxConnections 7",
		},
		"metrics":     {added: getOnly, risk: `reporter=\"destination\"`},
		"EnvoyFilter": {added: envoyFilter("shop/limit", "SIDECAR_INBOUND"), decision: "EnvoyFilter"},
	} {
		t.Run(name, func(t *testing.T) {
			m := parse(t, twoNamespaces+c.added)
			plan := m.plan(t, Options{})
			shop := plan.Namespaces[1]
			if shop.Planned != (c.decision == "") || !strings.Contains(toJSON(plan.Risks), c.risk) {
				t.Fatalf("want the decision %q and the risk %q: %s", c.decision, c.risk, toJSON(plan))
			}
			if c.decision == "" {
				return
			}
			if forced := m.plan(t, Options{Force: true}).Namespaces[1]; !forced.Planned || !strings.Contains(toJSON(forced.Reasons), c.decision) {
				t.Errorf("--force must accept and list %q: %s", c.decision, toJSON(forced))
			}
		})
	}
}

func TestTrivialCausesRefuseNothing(t *testing.T) {
	const lua = `configPatches: [{applyTo: HTTP_FILTER, match: {context: SIDECAR_INBOUND}, patch: {operation: INSERT_FIRST, value: {name: lua,
		typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua, inlineCode:
		'function envoy_on_request(h) h:headers():add("x-user", "a") end'}}}}]`
	for name, c := range map[string]struct {
		added   string
		planned []string
	}{
		"istio-proxy override": {
			strings.Replace(deployment("shop/cart"), "containers: [", "containers: [{name: istio-proxy, image: auto}, ", 1) +
				authorize("shop/cart", "ALLOW", getFrom("front/web")),
			[]string{"front", "shop"},
		},
		"scrape starts to work": {
			meshtest.Workload{Name: "shop/job", Annotations: `prometheus.io/scrape: "true", prometheus.io/port: "9090"`}.String() +
				meshtest.Object("NetworkPolicy", "shop/job", "podSelector: {matchLabels: {app: job}}, ingress: [{ports: [{port: 9090}]}]"),
			[]string{"front", "shop"},
		},
		"scrape gains an identity": {
			app("front/prometheus") + authorize("shop/cart", "ALLOW", "{"+fromClient("front/prometheus")+"}") +
				document("monitoring.coreos.com/v1", "PodMonitor", "shop/cart",
					"spec: {selector: {matchLabels: {app: cart}}, podMetricsEndpoints: [{targetPort: 8080}]}"),
			[]string{"front", "shop"},
		},
		"server's EnvoyFilter applies before and after": {
			meshtest.Object("EnvoyFilter", "shop/lua", strings.Join(strings.Fields(lua), " ")), []string{"front"},
		},
		"server's EnvoyFilter and a TCP port": {
			meshtest.Object("EnvoyFilter", "shop/lua", strings.Join(strings.Fields(strings.Replace(lua, `headers():add`, "respond", 1)), " ")) +
				meshtest.Object("Service", "shop/db", "selector: {app: cart}, ports: [{name: tcp, port: 5432}]"),
			[]string{"front"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := parse(t, twoNamespaces+c.added)
			plan, end := m.migrate(t, Options{}, nil)
			m.checkCommits(t, plan)
			for _, ns := range plan.Namespaces {
				if ns.Planned != slices.Contains(c.planned, ns.Name) || strings.Contains(end.String(), "istio-proxy") {
					t.Errorf("want %q to move: %s", c.planned, toJSON(plan.Namespaces))
				}
			}
		})
	}
}

func TestNoWaypointWithoutClients(t *testing.T) {
	limit := meshtest.Object("DestinationRule", "shop/cart", "host: cart, trafficPolicy: {connectionPool: {tcp: {maxConnections: 7}}}")
	for name, c := range map[string]struct {
		added string
		want  State
	}{
		"any client":             {"", NeedsWaypoint},
		"only a gateway allowed": {authorize("shop/cart", "ALLOW", "{"+fromClient("edge/gateway")+"}"), Ready},
		"isolated": {
			meshtest.Object("NetworkPolicy", "shop/cart", "podSelector: {}, ingress: [{from: ["+peerOf("edge/gateway")+"]}]"), Ready,
		},
	} {
		if plan := parse(t, twoNamespaces+limit+c.added).plan(t, Options{}); plan.Namespaces[1].State != c.want {
			t.Errorf("%s: want %s, got %s", name, c.want, toJSON(plan.Namespaces))
		}
	}
}

func TestRootOfRefusals(t *testing.T) {
	plan := parse(t, twoNamespaces+meshtest.Namespaces("store")+app("store/db")+envoyFilter("front/limit", "ANY")+
		authorize("shop/cart", "ALLOW", getFrom("front/web"))+authorize("store/db", "ALLOW", getFrom("shop/cart"))).plan(t, Options{})
	front, shop, store := plan.Namespaces[0], plan.Namespaces[1], plan.Namespaces[2]
	if !slices.Equal(front.HoldsBack, []string{"shop", "store"}) || front.Waits() || !shop.Waits() || !store.Waits() || shop.HoldsBack != nil {
		t.Errorf("only front is a root: %s", toJSON(plan.Namespaces))
	}
}

// The last step is planned when no workload has a sidecar anymore.
func TestLastStepNamesDeletedPolicies(t *testing.T) {
	noAdmin := meshtest.Object("AuthorizationPolicy", "shop/no-admin", "action: DENY",
		`rules: [{to: [{operation: {paths: [/admin], ports: ["8080"]}}]}]`)
	m := parse(t, twoNamespaces+noAdmin+authorize("shop/cart", "ALLOW", getFrom("front/web")))
	first := m.plan(t, Options{})
	last := m.after(t, first.Steps[:len(first.Steps)-1]...).plan(t, Options{})
	for _, plan := range []*Plan{first, last} {
		for _, want := range []string{
			"deletes these policies: AuthorizationPolicy shop/cart-allow; AuthorizationPolicy shop/no-admin.",
			"AuthorizationPolicy shop/no-admin. A new Service needs",
		} {
			if !strings.Contains(toJSON(plan.Risks), want) {
				t.Errorf("with %d steps left, the risks lack %q: %q", len(plan.Steps), want, plan.Risks)
			}
		}
	}
}

// Each server allows the other by an L4 rule, and has an unrelated HTTP rule.
func TestL4RuleWithPortsAdmitsItsClients(t *testing.T) {
	const metrics = "{to: [{operation: {paths: [/metrics]}}]}"
	for condition, isAdmitted := range map[string]bool{
		`to: [{operation: {ports: ["8080"]}}]`:              true,
		`to: [{operation: {notPorts: ["9000"]}}]`:           true,
		`when: [{key: destination.port, values: ["8080"]}]`: true,
		`to: [{operation: {ports: ["80"]}}]`:                false, // the Service's port, which the pod does not have
		`to: [{operation: {notPorts: ["8080"]}}]`:           false,
	} {
		t.Run(condition, func(t *testing.T) {
			server := func(name, client string) string {
				return withContainer(name, "env: [{name: PEER, value: 'http://"+appOf(client)+"'}]") + httpService(name) +
					authorize(name, "ALLOW", "{"+fromClient(client)+", "+condition+"}", metrics)
			}
			m := parse(t, ambientProfile+meshtest.Namespaces("shop")+server("shop/cart", "shop/pay")+server("shop/pay", "shop/cart"))
			var table []request
			if isAdmitted {
				table = []request{cartRequest("shop/pay", "POST", "cart"), {"shop/cart", "POST", "shop/pay", "/", "pay"}}
			}
			if plan, _ := m.migrate(t, Options{}, table); plan.Namespaces[0].Planned != isAdmitted {
				t.Errorf("want a plan: %t, got %s", isAdmitted, toJSON(plan.Namespaces))
			}
		})
	}
}

func TestRouteForAHostWithoutAService(t *testing.T) {
	route := func(host, gateways string) string {
		return meshtest.Object("VirtualService", "shop/public", "hosts: ['"+host+"'], gateways: ["+gateways+"]",
			"http: [{route: [{destination: {host: cart}}]}]")
	}
	client := withContainer("shop/job", "env: [{name: API, value: 'http://api.example.com'}]")
	for name, c := range map[string]struct {
		added          string
		isLoss, isRisk bool
	}{
		"named by a client":     {added: route("api.example.com", "mesh, edge/public") + client, isLoss: true},
		"wildcard":              {added: route("*.example.com", "") + client, isLoss: true},
		"no known client":       {added: route("api.example.com", "mesh"), isRisk: true},
		"only for a gateway":    {added: route("api.example.com", "edge/public") + client},
		"name does not resolve": {added: route("missing", "mesh")},
	} {
		plan := parse(t, twoNamespaces+c.added).plan(t, Options{})
		isLoss := strings.Contains(toJSON(plan.Namespaces[1].Reasons), "no Service or ServiceEntry defines the host")
		isRisk := strings.Contains(toJSON(plan.Risks), "stop applying to them: VirtualService shop/public")
		if isLoss != c.isLoss || plan.Namespaces[1].Planned == c.isLoss || !c.isLoss && isRisk != c.isRisk {
			t.Errorf("%s: %s", name, toJSON(plan))
		}
	}
}
