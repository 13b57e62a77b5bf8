package groundtruth

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

type proxyKind int

const (
	noProxy proxyKind = iota
	sidecar
	ztunnel
	gateway
)

type namespace struct {
	name  string
	proxy proxyKind
}

type workload struct {
	namespace, name string
	proxy           proxyKind
	isAbsent        bool // another repository deploys it
	isCronJob       bool
	excludedPort    int        // its sidecar does not capture this outbound port
	named           []*service // in its env; other addresses come from a Secret
}

func (w *workload) String() string { return w.namespace + "/" + w.name }

// internetClient reaches a LoadBalancer Service directly. The gateway's clients are represented by the gateway.
var internetClient = &workload{namespace: "internet", name: "client"}

type serviceKind int

const (
	clusterIP serviceKind = iota
	loadBalancer
	externalName // of a managed database
	serviceEntry
	alias        // an ExternalName Service for another Service
	twin         // a second Service of the same pods
	redirected   // a twin whose VirtualService routes to the first Service
	internetHost // not in any manifest
)

type service struct {
	namespace, name string
	kind            serviceKind
	port            int
	isHTTP          bool
	hidesProtocol   bool // its port has no protocol, so proxies detect HTTP
	isHeadless      bool
	backend         *workload // nil outside the cluster
	original        *service  // of an alias or a twin
	redirectedFrom  *service
}

func (s *service) host() string {
	if s.kind == serviceEntry || s.kind == internetHost {
		return s.name + ".example.com"
	}
	return s.name + "." + s.namespace + ".svc.cluster.local"
}

// pair is a request that a client can send.
type pair struct {
	client *workload
	to     *service
}

func (p pair) String() string { return fmt.Sprintf("%s to %s:%d", p.client, p.to.host(), p.to.port) }

// call is a request that a client really sends, on each day whose age in days has this remainder.
type call struct {
	pair
	interval, remainder int
}

// mesh has the parts that no edit changes.
type mesh struct {
	namespaces []namespace
	workloads  []*workload
	services   []*service
	base       *config
	calls      []call
}

// sidecarResource selects one workload, or its whole namespace if app is empty.
type sidecarResource struct {
	namespace, app string
	hosts          []string
}

// config has the parts that edits change.
type config struct {
	registryOnly bool
	strict       map[string]bool // by namespace
	deleted      map[*service]bool
	renumbered   map[*service]bool
	private      map[*service]bool // exported only to its namespace
	routed       map[*service]bool // by the gateway
	stopped      map[*workload]bool
	allowed      map[*workload][]string     // the client namespaces of an ALLOW policy
	denied       map[*workload]string       // the client namespace of a DENY policy
	isolated     map[*workload]bool         // a NetworkPolicy accepts only its own namespace
	sidecars     map[string]sidecarResource // by namespace/name
}

func (c *config) clone() *config {
	return &config{
		registryOnly: c.registryOnly, strict: maps.Clone(c.strict), deleted: maps.Clone(c.deleted), renumbered: maps.Clone(c.renumbered),
		private: maps.Clone(c.private), routed: maps.Clone(c.routed), stopped: maps.Clone(c.stopped), allowed: maps.Clone(c.allowed),
		denied: maps.Clone(c.denied), isolated: maps.Clone(c.isolated), sidecars: maps.Clone(c.sidecars),
	}
}

type dice struct{ *rand.Rand }

func (d dice) chance(percent int) bool { return d.IntN(100) < percent }

func pick[T any](d dice, list []T) T { return list[d.IntN(len(list))] }

func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool { return !keep(item) })
}

func newMesh(d dice) *mesh {
	m := &mesh{base: &config{
		registryOnly: d.chance(30), strict: map[string]bool{}, deleted: map[*service]bool{}, renumbered: map[*service]bool{},
		private: map[*service]bool{}, routed: map[*service]bool{}, stopped: map[*workload]bool{}, allowed: map[*workload][]string{},
		denied: map[*workload]string{}, isolated: map[*workload]bool{}, sidecars: map[string]sidecarResource{},
	}}
	strictPercent := pick(d, []int{0, 50, 100})
	for _, name := range []string{"shop", "billing", "stock"} {
		ns := namespace{name, sidecar}
		if name == "stock" && d.chance(30) {
			ns.proxy = ztunnel
		}
		m.base.strict[name] = d.chance(strictPercent)
		m.addApplications(d, ns)
	}
	m.namespaces = append(m.namespaces, namespace{"data", noProxy}, namespace{"edge", sidecar})
	for _, name := range []string{"postgres", "reports"}[:1+d.IntN(2)] {
		m.addServer(&workload{namespace: "data", name: name}, postgresPort)
	}
	m.workloads = append(m.workloads, &workload{namespace: "edge", name: "ingress", proxy: gateway})
	m.services = append(m.services,
		&service{namespace: "billing", name: "managed", kind: externalName, port: postgresPort},
		&service{namespace: "billing", name: "bank", kind: serviceEntry, port: 443},
		&service{name: "maps", kind: internetHost, port: 443},
		&service{name: "feed", kind: internetHost, port: httpPort, isHTTP: true})
	hasAmbient := slices.ContainsFunc(m.namespaces, func(ns namespace) bool { return ns.proxy == ztunnel })
	for _, s := range m.services {
		s.hidesProtocol = s.name == "web" && d.chance(20)
		s.isHeadless = s.backend != nil && !s.isHTTP && !hasAmbient && d.chance(25)
		m.base.routed[s] = s.isHTTP && s.kind == clusterIP && d.chance(25)
	}
	if d.chance(60) {
		m.addSecondName(d)
	}
	if d.chance(25) {
		m.addSidecar(d, m.base)
	}
	m.addCalls(d)
	return m
}

const (
	httpPort     = 80
	postgresPort = 5432
	redisPort    = 6379
)

func (m *mesh) addApplications(d dice, ns namespace) {
	m.namespaces = append(m.namespaces, ns)
	for _, name := range []string{"api", "web", "cache"}[:2+d.IntN(2)] {
		w := &workload{namespace: ns.name, name: name, proxy: ns.proxy}
		if w.proxy == sidecar && d.chance(12) {
			w.excludedPort = postgresPort
		}
		if name == "cache" {
			m.addServer(w, redisPort)
			continue
		}
		if s := m.addServer(w, httpPort); d.chance(8) {
			s.kind = loadBalancer
		}
	}
	if d.chance(35) {
		m.workloads = append(m.workloads, &workload{namespace: ns.name, name: "nightly", proxy: ns.proxy, isCronJob: true})
	}
	if ns.proxy == sidecar && d.chance(12) {
		m.workloads = append(m.workloads, &workload{namespace: ns.name, name: "legacy", proxy: sidecar, isAbsent: true})
	}
	if d.chance(25) { // no Service selects it
		m.workloads = append(m.workloads, &workload{namespace: ns.name, name: "worker", proxy: pick(d, []proxyKind{ns.proxy, ns.proxy, noProxy})})
	}
}

func (m *mesh) addSecondName(d dice) {
	original := pick(d, filter(m.services, func(s *service) bool { return s.kind == clusterIP && !s.isHeadless && !s.hidesProtocol }))
	s := *original
	s.original = original
	s.name += "-old"
	s.kind = pick(d, []serviceKind{alias, twin, redirected})
	if s.kind == redirected && !s.isHTTP {
		s.kind = twin
	}
	if s.kind == redirected {
		original.redirectedFrom = &s
	}
	if s.kind == alias {
		s.namespace = pick(d, m.namespaces[:3]).name
	}
	m.services = append(m.services, &s)
}

func (m *mesh) addServer(w *workload, port int) *service {
	s := &service{namespace: w.namespace, name: w.name, port: port, isHTTP: port == httpPort, backend: w}
	m.workloads = append(m.workloads, w)
	m.services = append(m.services, s)
	return s
}

// addCalls leaves some services unused, and favors the servers that no proxy protects.
func (m *mesh) addCalls(d dice) {
	unused := map[*service]bool{}
	for _, s := range m.services {
		unused[s] = d.chance(30)
	}
	for _, p := range m.workingPairs() {
		percent := 12
		switch {
		case unused[p.to]:
			continue
		case p.client.proxy == gateway, p.client == internetClient:
			percent = 85
		case p.client.namespace == "data":
			percent = 2
		case p.to.port == postgresPort && (p.client.isCronJob || p.client.excludedPort != 0):
			percent = 60
		case p.client.namespace == p.to.namespace:
			percent = 35
		}
		if !d.chance(percent) {
			continue
		}
		interval := pick(d, []int{1, 1, 1, 7})
		m.calls = append(m.calls, call{p, interval, d.IntN(interval)})
		if p.client != internetClient && p.client.proxy != gateway && !p.client.isAbsent && d.chance(15) {
			p.client.named = append(p.client.named, p.to)
		}
	}
}

// workingPairs returns every request that would succeed before an edit. No server calls its own Service.
func (m *mesh) workingPairs() (pairs []pair) {
	for _, client := range append(slices.Clone(m.workloads), internetClient) {
		for _, to := range m.services {
			if p := (pair{client, to}); to.backend != client && m.base.deliver(p).works {
				pairs = append(pairs, p)
			}
		}
	}
	return pairs
}

// delivery is what happens to a request.
type delivery struct {
	works       bool
	captured    bool // by the client's proxy
	passthrough bool // that proxy does not know the host
	mutualTLS   bool
	cluster     *service // to which that proxy sends it
}

// deliver follows istio.io's pages on Sidecar, exportTo, outboundTrafficPolicy, auto mTLS and authorization.
func (c *config) deliver(p pair) delivery {
	client, to := p.client, p.to
	if to.kind == alias { // DNS returns the address of the original
		to = to.original
	}
	switch {
	case client == internetClient && p.to.kind != loadBalancer, client.proxy == gateway && !c.routed[p.to]:
		return delivery{}
	case c.deleted[p.to] && to.kind != serviceEntry, c.deleted[to] && p.to.kind == alias:
		return delivery{}
	case c.renumbered[to] && !to.isHeadless, c.stopped[to.backend]:
		return delivery{}
	case c.isolated[to.backend] && client.namespace != to.namespace:
		return delivery{}
	}
	d := delivery{captured: client.proxy != noProxy && client.excludedPort != to.port, cluster: to}
	matchesHostHeader := !to.isHTTP || p.to.kind != alias || c.isKnown(p)
	d.passthrough = d.captured && !(c.isKnown(pair{client, to}) && matchesHostHeader)
	if d.passthrough && (client.proxy == gateway || client.proxy == sidecar && c.registryOnly) {
		return delivery{}
	}
	if to.kind == redirected && client.proxy == sidecar && !d.passthrough { // a Sidecar imports the destinations of its routes
		d.cluster = to.original
		if c.deleted[d.cluster] || c.renumbered[d.cluster] || c.private[d.cluster] && client.namespace != to.namespace {
			return delivery{}
		}
	}
	if to.backend == nil || to.backend.proxy == noProxy {
		d.works = true
		return d
	}
	d.mutualTLS = d.captured && !d.passthrough
	allowed, hasPolicy := c.allowed[to.backend]
	isAuthorized := !hasPolicy || d.mutualTLS && slices.Contains(allowed, client.namespace)
	isDenied := d.mutualTLS && c.denied[to.backend] == client.namespace
	d.works = isAuthorized && !isDenied && (d.mutualTLS || !c.strict[to.namespace])
	return d
}

// isKnown reports whether the client's proxy has a cluster for the host.
func (c *config) isKnown(p pair) bool {
	client, to := p.client, p.to
	switch {
	case to.kind == internetHost, to.kind == externalName, c.deleted[to], c.renumbered[to]:
		return false
	case client.proxy == ztunnel: // it ignores Sidecars and exportTo, and captures DNS for ServiceEntries
		return true
	case c.private[to] && client.namespace != to.namespace:
		return false
	}
	hosts := []string{"*/*"}
	for _, s := range c.sidecars {
		if s.namespace != client.namespace || client.proxy == gateway {
			continue
		}
		if s.app == client.name {
			hosts = s.hosts
			break
		}
		if s.app == "" {
			hosts = s.hosts
		}
	}
	isRouteDestination := to.redirectedFrom != nil && imports(hosts, client, to.redirectedFrom)
	return isRouteDestination || imports(hosts, client, to)
}

func imports(hosts []string, client *workload, to *service) bool {
	return slices.ContainsFunc(hosts, func(entry string) bool {
		namespace, host, _ := strings.Cut(entry, "/")
		suffix, isWildcard := strings.CutPrefix(host, "*")
		matchesNamespace := namespace == "*" || namespace == to.namespace || namespace == "." && client.namespace == to.namespace
		return matchesNamespace && (host == to.host() || isWildcard && strings.HasSuffix(to.host(), suffix))
	})
}
