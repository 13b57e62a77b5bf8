package migration

import (
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
)

var twoNamespaces = ambientProfile + meshtest.Namespaces("front", "shop") + app("front/web") + app("shop/cart")

const anyGET = "{to: [{operation: {methods: [GET]}}]}"

func envoyFilter(name, patchContext string) string {
	return meshtest.Object("EnvoyFilter", name, "configPatches: [{applyTo: LISTENER, match: {context: "+patchContext+"}, "+
		"patch: {operation: MERGE, value: {per_connection_buffer_limit_bytes: 1024}}}]")
}

func routes(name string, fields string) string {
	const host = "cart.shop.svc.cluster.local"
	const toCart = "route: [{destination: {host: " + host + "}}]"
	return meshtest.Object("VirtualService", name, "hosts: ["+host+"]", "http: [{"+toCart+", "+fields+"}, {"+toCart+"}]")
}

func TestStates(t *testing.T) {
	resource := meshtest.Object
	getOnly := authorize("shop/cart", "ALLOW", getFrom("front/web"))
	optedOut := meshtest.Workload{Name: "shop/legacy", Labels: meshtest.NoSidecar}.String()
	strict := resource("PeerAuthentication", "shop/strict", "mtls: {mode: STRICT}")
	mutualTLS := resource("DestinationRule", "shop/tls", "host: cart, trafficPolicy: {tls: {mode: ISTIO_MUTUAL}}")
	registryOnly := resource("Sidecar", "shop/closed", "outboundTrafficPolicy: {mode: REGISTRY_ONLY}")
	grpc := resource("Service", "shop/rpc", "selector: {app: rpc}", "ports: [{name: grpc, port: 9090}]")
	for name, c := range map[string]struct {
		added       string
		front, shop State
		cause       string // the name of the deciding resource
	}{
		"nothing":                {"", Ready, Ready, ""},
		"L4 policy":              {authorize("shop/cart", "ALLOW", "{"+fromClient("front/web")+"}"), Ready, Ready, ""},
		"route without effect":   {routes("shop/plain", "name: all"), Ready, Ready, ""},
		"ISTIO_MUTUAL":           {mutualTLS, Ready, Ready, ""},
		"gateway filter":         {envoyFilter("istio-system/limit", "GATEWAY"), Ready, Ready, ""},
		"gRPC with one pod":      {grpc + meshtest.Workload{Name: "shop/rpc"}.String(), Ready, Ready, ""},
		"gRPC with two pods":     {grpc + meshtest.Workload{Name: "shop/rpc", Replicas: 2}.String(), Ready, NeedsWaypoint, "rpc"},
		"HTTP policy":            {getOnly, Ready, NeedsWaypoint, "cart-allow"},
		"timeout":                {routes("shop/slow", "timeout: 1s"), Ready, NeedsWaypoint, "slow"},
		"mesh-wide filter":       {envoyFilter("istio-system/limit", "SIDECAR_INBOUND"), NeedsDecision, NeedsDecision, "limit"},
		"client stays":           {getOnly + envoyFilter("front/limit", "ANY"), NeedsDecision, NeedsDecision, "cart-allow"},
		"sourceLabels":           {routes("shop/beta", "match: [{sourceLabels: {app: web}}], timeout: 1s"), Blocked, Ready, "beta"},
		"route of the client":    {routes("front/slow", "timeout: 1s"), Blocked, Ready, "slow"},
		"mTLS disabled":          {resource("PeerAuthentication", "shop/plain", "mtls: {mode: DISABLE}"), Ready, Blocked, "plain"},
		"virtual machine":        {resource("WorkloadEntry", "shop/vm", "address: 192.0.2.1"), Ready, Blocked, "vm"},
		"REGISTRY_ONLY":          {registryOnly, Ready, NeedsDecision, "closed"},
		"client without a proxy": {authorize("shop/cart", "ALLOW", anyGET) + optedOut, Ready, NeedsDecision, "cart-allow"},
		"cycle":                  {getOnly + authorize("front/web", "ALLOW", getFrom("shop/cart")), NeedsDecision, NeedsDecision, "cart-allow"},
		"application on localhost": {
			resource("Sidecar", "shop/local", `ingress: [{port: {number: 8080, name: http, protocol: HTTP}, defaultEndpoint: "127.0.0.1:8080"}]`),
			Ready, NeedsDecision, "local",
		},
		"tunnel opens the ports outside a wide range": {
			meshtest.Workload{Name: "shop/cart", Ports: "{containerPort: 8080}, {containerPort: 9000}"}.String() + deployment("shop/job") +
				resource("NetworkPolicy", "shop/one-port", "podSelector: {}",
					"ingress: [{from: [{podSelector: {}}], ports: [{port: 8000, endPort: 8999}]}]"),
			Ready, NeedsDecision, "one-port",
		},
		"route sets a header that a policy checks": {
			routes("shop/tier", "match: [{uri: {exact: /a}}], headers: {request: {set: {tier: gold}}}") +
				authorize("shop/cart", "DENY", `{when: [{key: "request.headers[tier]", values: [gold]}]}`),
			Ready, Blocked, "cart-deny",
		},
		"headless": {
			deployment("shop/db") + httpService("shop/db", "clusterIP: None") + authorize("shop/db", "ALLOW", anyGET), Ready, Blocked, "db-allow",
		},
		"different policies": {
			deployment("shop/cart-v2") + resource("AuthorizationPolicy", "shop/v2", "selector: {matchLabels: {version: v2}}, rules: ["+anyGET+"]"),
			Ready, Blocked, "v2",
		},
		"rewrite avoids a policy": {
			routes("shop/alias", "match: [{uri: {exact: /a}}], rewrite: {uri: /admin}") +
				authorize("shop/cart", "DENY", "{to: [{operation: {paths: [/admin]}}]}"),
			Ready, Blocked, "cart-deny",
		},
		"merged metrics": {
			strict + meshtest.Workload{Name: "shop/job", Annotations: `prometheus.io/scrape: "true", prometheus.io/port: "9090"`}.String(),
			Ready, NeedsDecision, "job",
		},
		"TLS origination": {
			resource("ServiceEntry", "front/api", "hosts: [api.example.com], exportTo: [.], resolution: DNS",
				"ports: [{name: http, number: 80, targetPort: 443, protocol: HTTP}]") +
				resource("DestinationRule", "front/tls", "host: api.example.com, trafficPolicy: {tls: {mode: SIMPLE}}"),
			NeedsDecision, NeedsDecision, "api", // ztunnel ignores exportTo (ZT-1), so shop would send plaintext to port 443
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := parse(t, twoNamespaces+c.added)
			plan, _ := m.migrate(t, Options{}, nil)
			front, shop := plan.Namespaces[0], plan.Namespaces[1]
			cause := slices.Concat(shop.Reasons, front.Reasons, []Reason{{}})[0].Object.Name
			if front.State != c.front || shop.State != c.shop || cause != c.cause {
				t.Fatalf("want %s and %s because of %q, got %s", c.front, c.shop, c.cause, toJSON(plan.Namespaces))
			}
			for i, forced := range m.plan(t, Options{Force: true}).Namespaces {
				ns := plan.Namespaces[i]
				canMove := ns.State == Ready || ns.State == NeedsWaypoint
				// A namespace that only waits has nothing to accept once its clients move.
				if ns.Planned != canMove || forced.Planned != (ns.State != Blocked) || forced.State != ns.State && !ns.Waits() {
					t.Errorf("without and with --force: %s, %s", toJSON(ns), toJSON(forced))
				}
			}
		})
	}
}

func TestPoliciesHoldAfterEveryStep(t *testing.T) {
	const admin = "{to: [{operation: {paths: [/admin]}}]}"
	web := func(method, path, servers string) request {
		return request{"front/web", method, "shop/cart", path, servers}
	}
	wide := func(name string, fields ...string) string {
		return meshtest.Object("AuthorizationPolicy", name, fields...)
	}
	noAdmin := []request{web("GET", "/", "cart"), web("GET", "/admin", "")}
	for name, c := range map[string]struct {
		added string
		table []request
	}{
		"namespace-wide DENY": {wide("shop/all", "action: DENY, rules: ["+admin+"]") + app("shop/pay") + deployment("shop/job"), noAdmin},
		"mesh-wide DENY":      {wide("istio-system/all", "action: DENY, rules: ["+admin+"]"), noAdmin},
		"namespace-wide ALLOW": {
			wide("shop/all", "rules: ["+getFrom("front/web")+"]") + app("shop/pay"), []request{web("GET", "/", "cart"), web("POST", "/", "")},
		},
		"DENY that would match the waypoint": {
			authorize("shop/cart", "DENY", "{from: [{source: {notNamespaces: [front]}}]}") + subsets("shop/cart") + app("shop/pay"),
			[]request{web("GET", "/v2", "cart-v2"), {"shop/pay", "GET", "shop/cart", "/", ""}},
		},
		"rule for the Service port": {
			authorize("shop/cart", "ALLOW", `{to: [{operation: {ports: ["80"]}}]}`, `{to: [{operation: {notPorts: ["80"], paths: [/]}}]}`), noAdmin,
		},
		"JWT": {
			meshtest.Object("RequestAuthentication", "shop/jwt", `jwtRules: [{issuer: a, jwks: '{"keys":[{"kty":"oct","k":"YQ"}]}'}]`) +
				authorize("shop/cart", "DENY", `{from: [{source: {notRequestPrincipals: ["*"]}}], to: [{operation: {paths: [/admin]}}]}`),
			noAdmin,
		},
		"headless database behind an HTTP policy": {
			authorize("shop/cart", "ALLOW", getFrom("front/web")) + authorize("shop/db", "ALLOW", "{"+fromClient("shop/cart")+"}") +
				meshtest.Workload{Name: "shop/db", Stateful: true}.String() +
				meshtest.Object("Service", "shop/db", "clusterIP: None, selector: {app: db}, ports: [{name: tcp, port: 80}]"),
			[]request{{"shop/cart", "GET", "shop/db", "/", "db"}, {"front/web", "GET", "shop/db", "/", ""}},
		},
		"opted-out server": {
			wide("shop/default-deny") + meshtest.Workload{Name: "shop/db", Labels: meshtest.NoSidecar}.String() + httpService("shop/db"),
			[]request{web("GET", "/", ""), {"front/web", "GET", "shop/db", "/", "db"}},
		},
		"isolated waypoint": {
			subsets("shop/cart") + app("shop/pay") + meshtest.Object("NetworkPolicy", "shop/all", "podSelector: {}",
				"ingress: [{from: ["+peerOf("front/web")+"], ports: [{port: 8080}]}], egress: [{ports: [{port: 53, protocol: UDP}, {port: 15012}]}]"),
			[]request{web("GET", "/v2", "cart-v2"), {"shop/pay", "GET", "shop/cart", "/", ""}},
		},
		"pods opt in": {
			meshtest.Namespace("shop") + meshtest.Workload{Name: "shop/cart", Labels: podInjectLabel + `: "true"`}.String() + app("shop/db") +
				wide("shop/all", "rules: ["+getFrom("front/web")+"]"),
			[]request{web("GET", "/", "cart"), web("POST", "/", ""), {"front/web", "POST", "shop/db", "/", "db"}},
		},
		"revision label and taken names": {
			meshtest.Namespace("shop", "istio.io/rev: default") + app("shop/waypoint") + authorize("shop/cart", "ALLOW", getFrom("front/web")),
			[]request{web("GET", "/", "cart"), {"shop/waypoint", "GET", "shop/cart", "/", ""}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := parse(t, twoNamespaces+c.added)
			if strings.HasSuffix(name, "-wide DENY") { // all servers might call each other
				plan, _ := m.migrate(t, Options{Force: true, Traffic: trafficOf(t, c.table)}, c.table)
				requireOnlyOrderLosses(t, plan)
				return
			}
			plan, _ := m.migrate(t, Options{}, c.table)
			m.checkCommits(t, plan)
			if plan.Count(Ready)+plan.Count(NeedsWaypoint) != 2 {
				t.Errorf("both namespaces should move: %s", toJSON(plan.Namespaces))
			}
		})
	}
}

// trafficOf returns the requests between different workloads that succeed in a table, as traffic data.
func trafficOf(t *testing.T, table []request) *traffic.Seen {
	t.Helper()
	text := "namespace,workload,host\n"
	for _, r := range filter(table, func(r request) bool { return r.servers != "" && r.from != r.to }) {
		text += strings.Replace(r.from, "/", ",", 1) + "," + meshtest.ServiceHost(r.to) + "\n"
	}
	seen := &traffic.Seen{}
	must(t, seen.Read(strings.NewReader(text)))
	return seen
}

// requireOnlyOrderLosses requires that all namespaces move, and that --force accepts nothing but denials between restarts.
func requireOnlyOrderLosses(t *testing.T, plan *Plan) {
	t.Helper()
	isOther := func(r Reason) bool {
		return r.State == NeedsDecision && !strings.Contains(r.Remedy, "no order is safe")
	}
	if slices.ContainsFunc(plan.Namespaces, func(ns Namespace) bool { return !ns.Planned || slices.ContainsFunc(ns.Reasons, isOther) }) {
		t.Errorf("all namespaces should move: %s", toJSON(plan.Namespaces))
	}
}

func waves(plan *Plan) (list []string) {
	for _, step := range filter(plan.Steps, func(s Step) bool { return s.Kind == Switch }) {
		list = append(list, strings.Join(step.Workloads, " "))
	}
	return list
}

func TestTrafficOrdersServersThatAllowEveryone(t *testing.T) {
	m := parse(t, twoNamespaces+app("shop/pay")+authorize("shop/cart", "ALLOW", anyGET)+authorize("shop/pay", "ALLOW", anyGET))
	if blind := m.plan(t, Options{}).Namespaces[1]; blind.Planned || !strings.Contains(blind.Reasons[0].Remedy, "no order is safe") {
		t.Errorf("cart and pay might call each other, which needs a decision: %s", toJSON(blind))
	}
	if want, got := []string{"front/web", "shop/cart shop/pay"}, waves(m.plan(t, Options{Force: true})); !slices.Equal(got, want) {
		t.Errorf("with --force: waves %q", got)
	}
	seen := &traffic.Seen{}
	must(t, seen.Read(strings.NewReader("namespace,workload,host\n"+
		"front,web,pay.shop.svc.cluster.local\nshop,pay,cart.shop.svc.cluster.local\n")))
	observed, _ := m.migrate(t, Options{Traffic: seen}, []request{
		{"front/web", "GET", "shop/pay", "/", "pay"}, {"shop/pay", "GET", "shop/cart", "/", "cart"}, {"shop/cart", "POST", "shop/pay", "/", ""},
	})
	if want := []string{"front/web", "shop/pay", "shop/cart"}; !slices.Equal(waves(observed), want) {
		t.Errorf("with traffic: waves %q", waves(observed))
	}
}

func TestOneNamespaceAtATime(t *testing.T) {
	m := parse(t, twoNamespaces+subsets("shop/cart")+authorize("shop/cart", "ALLOW", getFrom("front/web")))
	table := []request{{"front/web", "GET", "shop/cart", "/v2", "cart-v2"}, {"front/web", "POST", "shop/cart", "/", ""}}
	if early := m.plan(t, Options{Namespace: "shop"}); len(early.Steps) > 0 || !slices.Equal(early.Namespaces[0].After, []string{"front"}) {
		t.Errorf("shop must wait for front: %s", toJSON(early))
	}
	_, together := m.migrate(t, Options{}, table)
	_, m = m.migrate(t, Options{Namespace: "front"}, table)
	_, m = m.migrate(t, Options{Namespace: "shop"}, table)
	if !maps.Equal(m, together) {
		t.Errorf("one at a time:\n%s\ntogether:\n%s", m, together)
	}
}

func TestInjectedGatewayKeepsItsProxy(t *testing.T) {
	m := parse(t, twoNamespaces+meshtest.GatewayWorkload("front/edge")+httpService("front/edge", "type: LoadBalancer")+
		meshtest.Object("Gateway", "front/edge", "selector: {app: edge}",
			`servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ["*"]}]`)+
		meshtest.Object("VirtualService", "shop/public", `hosts: ["*"], gateways: [front/edge], http: [{route: [{destination: {host: cart}}]}]`)+
		authorize("shop/cart", "ALLOW", getFrom("front/edge")))
	plan, _ := m.migrate(t, Options{}, []request{
		{"front/web", "GET", "front/edge", "/", "cart"}, {"front/web", "POST", "front/edge", "/", ""},
	})
	if !slices.Equal(waves(plan), []string{"front/web shop/cart"}) {
		t.Errorf("a gateway can use the waypoint immediately, so one wave is enough: %s", toJSON(plan))
	}
}

// The saving must be the difference between what scope reports for the manifests before and after.
func TestMemory(t *testing.T) {
	const nodes = "---\n{apiVersion: v1, kind: Node, metadata: {name: a}}\n---\n{apiVersion: v1, kind: Node, metadata: {name: b}}\n"
	before := parse(t, twoNamespaces+subsets("shop/cart")+app("shop/pay")+app("shop/stock")+nodes)
	total := func(m manifests) (sum int64) {
		for _, p := range m.compute(t).Audit.Proxies {
			sum += p.Memory.StartBytes
		}
		return sum
	}
	plan := before.plan(t, Options{})
	estimate, err := Estimate(t.Context(), before.compute(t), Options{})
	must(t, err)
	want := total(before) - total(before.after(t, plan.Steps...))
	for _, got := range []Memory{plan.Memory, estimate.Memory} {
		if got.Nodes != 2 || math.Abs(float64(got.Saved-want)) > 0.01*float64(want) {
			t.Errorf("got %+v, want a saving of %d bytes on 2 nodes", got, want)
		}
	}
}
