package meshtest

import (
	"cmp"
	"math/rand/v2"
	"net/http"
	"reflect"
	"slices"
	"strings"
)

// The vocabulary of random meshes. Their combinations cover what the generated rules distinguish,
// so a test can enumerate requests without analyzing the configuration.
var (
	// Clients are the workloads, as namespace/name. The gateway is edge/ingress.
	Clients = []string{"shop/web", "shop/cart-v1", "shop/pay", "front/ui", "front/admin", "batch/report"}
	// MeshURLs are the destinations of the clients.
	MeshURLs = []string{
		"http://cart.shop.svc.cluster.local:80", "http://pay.shop.svc.cluster.local:80", "http://basket.front.svc.cluster.local:80",
		"tcp://db.shop.svc.cluster.local:5432", "tcp://db-0.db.shop.svc.cluster.local:5432",
		"tls://api.partner.example:443", "tls://eu.partner.example:443", "tls://other.example.net:443",
	}
	// GatewayHosts are the destinations of the gateway's clients, on port 80.
	GatewayHosts = []string{"shop.example.com", "pay.example.com", "blog.example.com", "www.example.org"}
	// Paths are the request paths.
	Paths = []string{"/", "/other", "/api", "/api/items", "/api/a.php", "/admin", "/cart/", "/cart/api/items", "/cart/admin", "/v2/admin"}
	// Methods are the request methods.
	Methods = []string{"GET", "POST", "DELETE"}
	// Headers are the request headers.
	Headers = []http.Header{nil, {"X-Canary": {"on"}}, {"X-Team": {"ops"}}, {"X-Canary": {"on"}, "X-Team": {"ops"}}}
)

// Random is a generated mesh: a fixed list of slots, each of which holds an object or is empty.
type Random struct {
	rng     *rand.Rand
	slots   []string
	ambient bool
}

// NewRandom returns the same mesh for the same seed.
func NewRandom(seed uint64) *Random {
	r := &Random{rng: rand.New(rand.NewPCG(seed, 1))} //nolint:gosec // tests must be repeatable
	r.slots = r.generate()
	return r
}

// Edit returns a copy in which one to three objects are added, changed or deleted.
func (r *Random) Edit() *Random {
	edited := &Random{r.rng, slices.Clone(r.slots), r.ambient}
	for range 1 + r.rng.IntN(3) {
		slot := r.rng.IntN(len(r.slots))
		if r.ambient && r.rng.IntN(4) == 0 {
			slot %= migrationSlots
		}
		for edited.slots[slot] == r.slots[slot] {
			edited.slots[slot] = r.generate()[slot]
		}
	}
	return edited
}

// EditKinds is like Edit, but changes one resource, which has one of the given kinds.
func (r *Random) EditKinds(kinds ...string) *Random {
	for {
		slot, other := r.rng.IntN(len(r.slots)), r.generate()
		if other[slot] != r.slots[slot] && slices.ContainsFunc(kinds, func(kind string) bool {
			return strings.Contains(other[slot]+r.slots[slot], "\nkind: "+kind+"\n")
		}) {
			edited := &Random{r.rng, slices.Clone(r.slots), r.ambient}
			edited.slots[slot] = other[slot]
			return edited
		}
	}
}

// HTTPRoute returns another route for the mesh's sidecars on each call. It is not part of the mesh.
func (r *Random) HTTPRoute(name string) string {
	parent := func() string {
		return "{group: '', kind: Service, " + join("name: "+r.oneOf("cart", "pay"), r.maybe(50, "port: 80")) + "}"
	}
	rule := func(match string) string {
		backend := r.usually("name: "+r.oneOf("cart", "pay")+", port: 80", "name: cart, port: 81", "name: gone, port: 80")
		return "{" + join(match, "backendRefs: [{"+backend+"}]") + "}"
	}
	return Object("HTTPRoute", "shop/"+name, "parentRefs: ["+join(parent(), r.maybe(20, parent()))+"]",
		"rules: ["+join(rule(r.maybe(60, "matches: [{path: {value: /api}}]")), r.maybe(50, rule("matches: [{method: POST}]")))+"]")
}

// Shuffled returns the same objects in another order.
func (r *Random) Shuffled() string {
	shuffled := &Random{slots: slices.Clone(r.slots), ambient: r.ambient}
	r.rng.Shuffle(len(r.slots), reflect.Swapper(shuffled.slots))
	return shuffled.String()
}

// String returns the mesh as YAML.
func (r *Random) String() string {
	fixed := Namespaces("shop", "front")
	if r.ambient {
		fixed = Waypoint("front/waypoint")
	}
	return fixed + Namespaces("batch", "edge") + GatewayWorkload("edge/ingress") + strings.Join(r.slots, "")
}

func (r *Random) oneOf(choices ...string) string { return choices[r.rng.IntN(len(choices))] }

// maybe returns one of the choices with a probability in percent, and otherwise "".
func (r *Random) maybe(percent int, choices ...string) string {
	if r.rng.IntN(100) >= percent {
		return ""
	}
	return r.oneOf(choices...)
}

func (r *Random) usually(usual string, others ...string) string {
	return cmp.Or(r.maybe(12, others...), usual)
}

func (r *Random) generate() []string {
	slots := slices.Concat(r.kubernetes(), r.routing(), r.security())
	if r.ambient {
		slots = append(r.ambientObjects(), slots...)
	}
	for _, name := range append([]string{"shop/cart-v2"}, Clients...) {
		w := Workload{Name: name, Account: r.maybe(10, "other"), Labels: r.maybe(8, NoSidecar), Annotations: r.maybe(8,
			`traffic.sidecar.istio.io/excludeOutboundPorts: "80"`, `traffic.sidecar.istio.io/excludeInboundPorts: "8080"`)}
		if r.ambient {
			w.Labels = cmp.Or(w.Labels, r.maybe(12, NotAmbient, `sidecar.istio.io/inject: "true"`))
		}
		if name == "batch/report" {
			w.Labels = r.maybe(80, NoSidecar)
		}
		slots = append(slots, w.String())
	}
	return slots
}

func (r *Random) kubernetes() []string {
	service := func(app string) string {
		return r.maybe(96, Annotated(Object("Service", "shop/"+app,
			"selector: {"+join("app: "+app, r.maybe(12, "version: v1", "version: v2"))+"}",
			"ports: [{name: http, port: "+r.usually("80", "80", "81")+", targetPort: "+r.usually("8080", "9090")+"}]"),
			r.maybe(10, `networking.istio.io/exportTo: "."`, `networking.istio.io/exportTo: "~"`)))
	}
	return []string{
		service("cart"), service("pay"),
		r.maybe(92, Workload{Name: "shop/db", Stateful: true, Replicas: 1 + r.rng.IntN(2)}.String()),
		Object("Service", "shop/db", r.maybe(85, "clusterIP: None"), "selector: {app: db}",
			"ports: [{name: tcp, port: 5432, targetPort: "+r.usually("5432", "5433")+"}]"),
		r.maybe(50, Object("Service", "front/basket", "type: ExternalName", "externalName: "+r.oneOf("cart", "pay")+".shop.svc.cluster.local")),
		Object("Service", "edge/ingress", "type: LoadBalancer", "selector: {app: ingress}",
			"ports: [{name: http, port: "+r.usually("80", "80", "81")+", targetPort: "+r.usually("8080", "8081")+"}]"),
	}
}

func (r *Random) routing() []string {
	sidecar := func(namespace string) string {
		return r.maybe(30, Object("Sidecar", namespace+"/default", r.maybe(40, "outboundTrafficPolicy: {mode: REGISTRY_ONLY}"),
			"egress: [{hosts: ["+r.oneOf(`"./*"`, `"./*", "shop/*"`, `"shop/cart.shop.svc.cluster.local"`, `"*/*"`)+"]}]"))
	}
	public := func(name, host string) string {
		return r.maybe(65, Object("VirtualService", "edge/"+name, "hosts: ['"+host+"']", "gateways: [public]", r.routes()))
	}
	return []string{
		r.maybe(94, Object("DestinationRule", "shop/cart", "host: cart",
			"subsets: [{name: v1, labels: {version: v1}}, {name: v2, labels: {version: "+r.usually("v2", "v3")+"}}]",
			r.maybe(15, "trafficPolicy: {tls: {mode: DISABLE}}", "trafficPolicy: {tls: {mode: ISTIO_MUTUAL}}"))),
		r.maybe(75, Object("VirtualService", "shop/cart", "hosts: [cart]", r.routes())),
		r.maybe(25, Object("VirtualService", "shop/pay", "hosts: [pay]", r.maybe(30, "exportTo: ['.']"), r.routes())),
		Object("Gateway", "edge/public", "selector: {app: ingress}", "servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ["+
			r.oneOf("'*'", "'*'", "'*.example.com'", "shop.example.com, pay.example.com")+"]}]"),
		public("shop", "shop.example.com"), public("pay", "pay.example.com"), public("wildcard", r.oneOf("*.example.com", "*.example.com", "*")),
		sidecar("shop"), sidecar("front"), r.maybe(40, sidecar("istio-system")),
		r.maybe(50, Object("ServiceEntry", "shop/partner", "ports: [{number: 443, name: api, protocol: "+r.usually("TLS", "TCP")+"}]",
			r.oneOf("hosts: [api.partner.example], resolution: DNS", "hosts: ['*.partner.example']"))),
		r.maybe(15, MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}"), MeshConfig("enableAutoMtls: false")),
	}
}

func (r *Random) routes() string {
	destination := func() string {
		const cart = "host: cart.shop.svc.cluster.local"
		return "destination: {" + r.oneOf(cart, cart+", subset: v1", cart+", subset: v2", "host: pay.shop.svc.cluster.local") + "}"
	}
	action := func() string {
		return r.usually("route: [{"+destination()+"}]", "route: [{"+destination()+", weight: 90}, {"+destination()+", weight: 10}]")
	}
	var routes []string
	for range r.rng.IntN(4) {
		routes = append(routes, "{"+r.oneOf(
			"match: [{uri: {prefix: /api}}]", "match: [{uri: {exact: /admin}}]", "match: [{method: {exact: POST}}]",
			"match: [{headers: {x-canary: {exact: 'on'}}}]", "match: [{uri: {prefix: /api}, withoutHeaders: {x-team: {exact: ops}}}]",
			"match: [{uri: {regex: '/(api|admin)(/.*)?'}}]", "match: [{sourceLabels: {app: ui}}]",
			"match: [{uri: {prefix: /cart/}}], rewrite: {uri: "+r.oneOf("/", "/api/")+"}",
			`match: [{uri: {prefix: /v2/}}], rewrite: {uriRegexRewrite: {match: '^/v2/(.*)$', rewrite: '/\1'}}`,
		)+", "+action()+"}")
	}
	if len(routes) == 0 || r.rng.IntN(4) > 0 {
		routes = append(routes, "{"+action()+"}")
	}
	return "http: [" + join(routes...) + "]"
}

func (r *Random) security() []string {
	policy := func(percent int, name, labels, action string) string {
		return r.maybe(percent, Object("AuthorizationPolicy", name, "selector: {matchLabels: {"+labels+"}}", "action: "+action,
			"rules: ["+join(r.rule(), r.maybe(50, r.rule()))+"]"))
	}
	return []string{
		policy(45, "shop/cart", "app: cart", "ALLOW"), policy(40, "shop/cart-v2", "app: cart, version: v2", "ALLOW"),
		policy(25, "shop/cart-deny", "app: cart", "DENY"), policy(40, "shop/pay", "app: pay", r.oneOf("ALLOW", "DENY")),
		policy(20, "shop/db", "app: db", "ALLOW"), policy(15, "edge/ingress", "app: ingress", r.oneOf("ALLOW", "DENY")),
		r.maybe(30, Object("PeerAuthentication", "shop/default", "mtls: {mode: "+r.usually("STRICT", "DISABLE")+"}")),
		r.maybe(20, Object("PeerAuthentication", "shop/v2", "selector: {matchLabels: {version: v2}}", "mtls: {mode: STRICT}")),
		r.maybe(10, Object("NetworkPolicy", "shop/cart", "podSelector: {matchLabels: {app: cart}}", "ingress: [{from: [{"+
			r.oneOf("podSelector: {}", "namespaceSelector: {}, podSelector: {matchLabels: {app: ui}}")+"}]}]")),
	}
}

func (r *Random) rule() string {
	source := r.oneOf("namespaces: [shop, edge]", "notNamespaces: [front]", "principals: ['*']",
		"principals: [cluster.local/ns/shop/sa/web, cluster.local/ns/edge/sa/ingress]", "principals: [cluster.local/ns/front/sa/ui]")
	operation := r.oneOf("methods: [GET]", "methods: [GET, POST]", "notMethods: [DELETE]", "paths: ['/api*']", "notPaths: [/admin]",
		"paths: [/admin, /api/items], methods: [POST]", "paths: ['*.php']", "ports: ['8080']", "notHosts: [blog.example.com]")
	from, to := "from: [{source: {"+source+"}}]", "to: [{operation: {"+operation+"}}]"
	return "{" + join(r.oneOf(from, to, join(from, to)), r.maybe(20, "when: [{key: 'request.headers[x-team]', values: [ops]}]")) + "}"
}
