package gatewaytest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// part is what a repository can lack.
type part string

const (
	podsPart     part = "pods"
	servicePart  part = "Service"
	gatewayPart  part = "Gateway"
	platformPart part = "platform" // Namespaces, the gateways' policies and their additional Services
)

// restriction is a way to limit the gateways that can use a route.
type restriction string

const (
	serviceExport restriction = "Service exportTo"
	networkPolicy restriction = "NetworkPolicy"
	authorization restriction = "AuthorizationPolicy"
	routeExport   restriction = "route exportTo"
	ruleExport    restriction = "DestinationRule exportTo"
	entryExport   restriction = "ServiceEntry exportTo"
)

var (
	allParts           = []part{podsPart, servicePart, gatewayPart, platformPart}
	appNamespaces      = []string{"shop", "blog"}
	platformNamespaces = []string{"istio-system", "istio-ingress", "edge"}
	standardPorts      = map[string]int{"HTTP": 80, "HTTPS": 443, "TLS": 443, "TCP": 5432}
)

// peer is the identity of a gateway's pods. The zero value is no gateway.
type peer struct {
	namespace, account string
	labels             [2]string // as "key: value"
}

type pods struct {
	peer
	name        string
	services    []*service // the first is the gateway's own
	deniedHosts []string
	isGenerated bool // by istiod, from a Gateway API Gateway
	isPatched   bool // the repository has a partial Deployment that only sets resources
	isInstalled bool // by the repository, with istiod
}

type service struct {
	name         string
	targets      map[int]int // by port; empty after the Service is deleted
	isAdditional bool
}

type server struct{ protocol, host string }

type gateway struct {
	namespace, name string
	pods            *pods
	selector        []string // empty for Gateway API
	ports           map[string]int
	servers         []server
}

func (g *gateway) isIstio() bool { return len(g.selector) > 0 }

func (g *gateway) serverFor(s *site) (server, bool) {
	for _, candidate := range []server{s.server(), {s.protocol, "*.example.com"}} {
		if slices.Contains(g.servers, candidate) {
			return candidate, true
		}
	}
	return server{}, false
}

func (g *gateway) accept(s *site) {
	if _, found := g.serverFor(s); !found {
		g.servers = append(g.servers, s.server())
	}
}

func (g *gateway) remove(old server) {
	g.servers = slices.DeleteFunc(g.servers, func(s server) bool { return s == old })
}

func (g *gateway) restrictions() []restriction {
	kinds := []restriction{serviceExport, networkPolicy, authorization}
	if g.isIstio() {
		kinds = append(kinds, routeExport, ruleExport)
	}
	return kinds
}

type site struct {
	namespace, name, protocol string
	gateway                   *gateway
	admits                    map[restriction]peer
	port                      int
	subset, domain            string
	gatewayName               string // overrides the right one
	sharesHostOf              string // the site then serves only one path

	isRouted, admitsMonitoring, hasTimeout bool
	usesPatterns                           bool // matchExpressions and wildcard principals
}

func (s *site) server() server {
	return server{s.protocol, cmp.Or(s.sharesHostOf, s.name) + "." + s.domain}
}

// namesPods reports whether the policies name the gateway's pods, instead of only their namespace.
func (s *site) namesPods() bool { return s.name == "web" || s.name == "store" }

// egress sends the requests of namespace shop to an external host through a gateway.
type egress struct {
	gateway  *gateway
	admits   map[restriction]peer
	isRouted bool
}

type mesh struct {
	pods      []*pods
	gateways  []*gateway
	sites     []*site
	broken    *site   // a route that no edit touches, and that never works; can be nil
	egress    *egress // can be nil
	lacks     []part
	committed map[string]bool // parts, or names of Gateways
}

func (m *mesh) shows(p part) bool { return !slices.Contains(m.lacks, p) || m.committed[string(p)] }

func (m *mesh) showsGateway(g *gateway) bool {
	return slices.Contains(appNamespaces, g.namespace) || g.pods.isInstalled || m.committed[g.name] || m.shows(gatewayPart)
}

// dice makes the random choices of one draw.
type dice struct{ *rand.Rand }

func (d dice) chance(percent int) bool { return d.IntN(100) < percent }

func oneOf[T any](d dice, choices ...T) T { return choices[d.IntN(len(choices))] }

func drawPods(d dice, name string) *pods {
	usual := [2]string{"istio: " + strings.TrimPrefix(name, "istio-"), "app: " + name}
	custom := [2]string{"app.kubernetes.io/name: " + name, "tier: " + name + "-proxy"}
	account := oneOf(d, name, name+"-service-account", fmt.Sprint("proxy-", len(name)))
	p := &pods{peer: peer{oneOf(d, platformNamespaces...), account, oneOf(d, usual, usual, usual, custom)}, name: name, isPatched: d.chance(6)}
	offset := oneOf(d, 0, 8000)
	p.services = []*service{{name: oneOf(d, name, "nlb-"+name), targets: map[int]int{80: 80 + offset, 443: 443 + offset, 5432: 5432}}}
	switch d.IntN(4) {
	case 0:
		p.services = append(p.services, &service{name + "-private", map[int]int{443: 443 + offset}, true})
	case 1:
		p.services = append(p.services, &service{name + "-metrics", map[int]int{15020: 15020}, true})
	}
	if d.chance(33) {
		p.deniedHosts = []string{"old.example.com"}
	}
	return p
}

func (m *mesh) addGateway(d dice, name string, p *pods, isIstio bool) *gateway {
	g := &gateway{name: name, ports: map[string]int{}}
	usesTargetPorts := isIstio && d.chance(20)
	for protocol, port := range standardPorts {
		g.ports[protocol] = port
		if usesTargetPorts {
			g.ports[protocol] = p.services[0].targets[port]
		}
	}
	switch {
	case isIstio:
		g.selector = oneOf(d, p.labels[:1], p.labels[:1], p.labels[:], p.labels[1:])
		g.namespace = oneOf(d, p.namespace, p.namespace, "istio-system", "gateways")
	case name != "public" || d.chance(70):
		label := "gateway.networking.k8s.io/gateway-name: " + name
		p = &pods{peer: peer{oneOf(d, platformNamespaces...), name + "-istio", [2]string{label, label}}, name: name, isGenerated: true}
		fallthrough
	default:
		g.namespace = p.namespace
	}
	g.pods = p
	if !slices.Contains(m.pods, p) {
		m.pods = append(m.pods, p)
	}
	m.gateways = append(m.gateways, g)
	return g
}

// drawMesh returns a mesh in which every route works, except for the field broken.
func drawMesh(d dice) *mesh {
	m := &mesh{committed: map[string]bool{}}
	isIstio := d.chance(80)
	main := drawPods(d, oneOf(d, "istio-ingressgateway", "istio-ingressgateway", "istio-ingress", "front-door"))
	public := m.addGateway(d, "public", main, isIstio)
	if d.chance(50) {
		m.addGateway(d, "partners", oneOf(d, main, drawPods(d, "internal-gateway")), isIstio)
	}
	if isIstio && d.chance(40) {
		m.addGateway(d, "team", main, true).namespace = "shop"
	}
	if isIstio && d.chance(15) {
		installed := drawPods(d, "office-gateway")
		installed.isInstalled = true
		m.addGateway(d, "office", installed, true).namespace = "office"
	}
	if d.chance(60) {
		public.servers = []server{{"HTTP", "*.example.com"}, {"HTTPS", "*.example.com"}}
	}
	routed, restricted := oneOf(d, 30, 70, 70), oneOf(d, 0, 15, 40)
	for _, name := range []string{"web", "api", "docs", "store"} {
		m.sites = append(m.sites, drawSite(d, name, oneOf(d, m.gateways...), d.chance(routed), restricted))
	}
	if d.chance(15) {
		m.broken = drawSite(d, "legacy", oneOf(d, m.gateways...), true, 0)
		m.broken.restrict(oneOf(d, m.broken.gateway.restrictions()...), oneOf(d, peer{}, peer{namespace: "retired"}, peer{namespace: "retired"}))
	}
	if isIstio && d.chance(20) {
		m.egress = drawEgress(d)
	}
	m.lacks = oneOf(d, allParts[:3], allParts)
	if !public.pods.isGenerated && d.chance(55) {
		m.lacks = oneOf(d, allParts[:1], allParts[:1], allParts[:2], allParts[:2], []part{gatewayPart})
	}
	return m
}

func drawSite(d dice, name string, g *gateway, isRouted bool, percentRestricted int) *site {
	protocols := []string{"HTTP", "HTTP", "HTTPS", "HTTPS"}
	if g.isIstio() {
		protocols = append(protocols, "TLS")
	}
	if g.isIstio() && name == "store" {
		protocols = append(protocols, "TCP", "TCP", "TCP")
	}
	s := &site{
		namespace: oneOf(d, appNamespaces...), name: name, protocol: oneOf(d, protocols...), gateway: g, admits: map[restriction]peer{},
		port: 8080, domain: "example.com", isRouted: isRouted, admitsMonitoring: d.chance(30), usesPatterns: d.chance(30),
	}
	if g.isIstio() && d.chance(30) {
		s.subset = "v1"
	}
	for _, kind := range g.restrictions() {
		if d.chance(percentRestricted) {
			s.restrict(kind, g.pods.peer)
		}
	}
	if g.name == "team" {
		s.namespace = "shop"
	}
	if isRouted || g.name != "team" {
		g.accept(s)
	}
	return s
}

func (s *site) restrict(kind restriction, to peer) {
	s.admits[kind] = to
	if kind == ruleExport { // the route must need the rule
		s.subset = "v1"
	}
}

func drawEgress(d dice) *egress {
	p := drawPods(d, oneOf(d, "istio-egressgateway", "istio-egressgateway", "way-out"))
	p.services = []*service{{name: p.name, targets: map[int]int{443: oneOf(d, 443, 8443)}}}
	p.deniedHosts = nil
	e := &egress{admits: map[restriction]peer{}, isRouted: d.chance(80), gateway: &gateway{
		namespace: oneOf(d, "shop", p.namespace), name: "outbound", pods: p, selector: p.labels[:1], ports: standardPorts,
		servers: []server{{"TLS", externalHost}},
	}}
	for _, kind := range []restriction{entryExport, routeExport} {
		if d.chance(40) {
			e.admits[kind] = p.peer
		}
	}
	return e
}
