package route

import (
	"strconv"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// routeMemo keeps what the route configurations of many scopes share: the
// routes of a VirtualService, a service's default route and its domains, each
// once for each distinct shape.
type routeMemo struct {
	ofVS       map[routeKey][]*routev3.Route
	sets       map[*routev3.Route]*routeSet // of VirtualServices, by their first route
	made       map[*routev3.Route]string    // what routes were made of by istiod; also of which delegate, where messages are kept
	defaults   map[defaultKey]*routeSet
	hashes     map[*networking.LoadBalancerSettings_ConsistentHashLB]int
	expansions map[expansionKey]*expansion
	names      domainNames
	sniffed    map[sniffedKey]*result.Resource
	hosts      map[builtHostKey]*builtHost
	replicas   replicaCache
	current    scopeRoutes
	common     *commonIndex // built on first use

	owners map[*routev3.Route]*snapshot.Meta // see noteOwner
}

func newRouteMemo() *routeMemo {
	return &routeMemo{
		ofVS:       map[routeKey][]*routev3.Route{},
		sets:       map[*routev3.Route]*routeSet{},
		made:       map[*routev3.Route]string{},
		owners:     map[*routev3.Route]*snapshot.Meta{},
		defaults:   map[defaultKey]*routeSet{},
		hashes:     map[*networking.LoadBalancerSettings_ConsistentHashLB]int{},
		expansions: map[expansionKey]*expansion{},
		names:      domainNames{ids: map[string]int32{}},
		hosts:      map[builtHostKey]*builtHost{},
		sniffed:    map[sniffedKey]*result.Resource{},
	}
}

// nameOrigin notes the rule that istiod made routes of.
func (m *routeMemo) nameOrigin(routes []*routev3.Route, of *snapshot.Meta, field string) {
	for _, r := range routes {
		m.made[r] = of.Kind + " " + of.Namespace + "/" + of.Name + " " + strings.TrimPrefix(field, "spec.")
	}
}

// sources are the rules that routes were made of, as result.Part.From; nil: they are
// of VirtualServices that people wrote.
func (m *routeMemo) sources(routes []*routev3.Route) []string {
	var out []string
	for i, r := range routes {
		if from := m.made[r]; from != "" {
			if out == nil {
				out = make([]string, len(routes))
			}
			out[i] = from
		}
	}
	return out
}

// hashID numbers consistent hashes, nil included, by identity.
func (m *routeMemo) hashID(hash *networking.LoadBalancerSettings_ConsistentHashLB) string {
	id, ok := m.hashes[hash]
	if !ok {
		id = len(m.hashes)
		m.hashes[hash] = id
	}
	return strconv.Itoa(id)
}

// routeSet is the routes of a virtual host, measured.
type routeSet struct {
	bytes   int64 // as the field of a virtual host
	objects result.EnvoyObjects
	to      []string
	matches []string
	from    []string // result.Part.From
	fails   []string // result.Part.Fails
	digest  result.Digest
	vs      *mesh.VirtualService // nil: a service's default route
	build   func() []*routev3.Route

	contributions []result.Contribution
}

func measureRoutes(on envoy.Digests, routes []*routev3.Route, build func() []*routev3.Route) *routeSet {
	set := &routeSet{to: envoy.RouteTargets(routes), matches: envoy.RouteMatches(routes), build: build, digest: on.Routes(routes)}
	set.fails, set.objects = on.RouteFailures(routes), envoy.RouteObjects(routes)
	for _, r := range routes {
		set.bytes += envoy.FieldBytes(int64(proto.Size(r)))
	}
	return set
}

// vsRouteSet measures the routes of a VirtualService; nil if it has none here.
func (b *Builder) vsRouteSet(vs *mesh.VirtualService, o routeOptions) *routeSet {
	routes := b.vsRoutes(vs, o)
	if len(routes) == 0 {
		return nil
	}
	set := b.routes.sets[routes[0]]
	if set == nil {
		set = measureRoutes(b.Digests, routes, func() []*routev3.Route { return routes })
		set.vs, set.from, set.contributions = vs, b.routes.sources(routes), b.Contributions(routes, "")
		b.routes.sets[routes[0]] = set
	}
	return set
}

type defaultKey struct {
	host string
	port int
	hash *networking.LoadBalancerSettings_ConsistentHashLB
}

// defaultRouteSet measures the route of a service without a VirtualService.
func (b *Builder) defaultRouteSet(s *scope.Scope, p *mesh.Proxy, svc *scope.Service, port int) *routeSet {
	key := defaultKey{b.hostKey(svc.Host), port, serviceHash(s, p, svc, port)}
	set := b.routes.defaults[key]
	if set == nil {
		build := func() []*routev3.Route { return []*routev3.Route{b.defaultRoute(key)} }
		set = measureRoutes(b.Digests, build(), build)
		b.routes.defaults[key] = set
	}
	return set
}

// defaultRoute leads everything to a service's port (SIZE-22). Retries avoid
// the hosts tried before even where the DestinationRule hashes.
func (b *Builder) defaultRoute(key defaultKey) *routev3.Route {
	action := &routev3.RouteAction{
		ClusterSpecifier: &routev3.RouteAction_Cluster{Cluster: "outbound|" + strconv.Itoa(key.port) + "||" + key.host},
		RetryPolicy:      b.retryPolicy(b.View.Config.GetDefaultHttpRetryPolicy(), false),
	}
	setTimeout(action, nil)
	if policy := hashPolicy(key.hash); policy != nil {
		action.HashPolicy = []*routev3.RouteAction_HashPolicy{policy}
	}
	return &routev3.Route{
		Name:      "default",
		Match:     routeMatch(nil, ""),
		Decorator: &routev3.Decorator{Operation: envoy.HostPort(key.host, key.port) + "/*"},
		Action:    &routev3.Route_Route{Route: action},
	}
}

// serviceHash is the consistent hash for a service's port; nil if none.
func serviceHash(s *scope.Scope, p *mesh.Proxy, svc *scope.Service, port int) *networking.LoadBalancerSettings_ConsistentHashLB {
	// istiod looks the rule up by the host name: the scope-wide service decides.
	known := s.Service(svc.Host)
	if known == nil {
		return nil
	}
	dr := s.DestinationRule(known.Service, p)
	if dr == nil {
		return nil
	}
	policy := dr.Spec.GetTrafficPolicy()
	for _, setting := range policy.GetPortLevelSettings() {
		if int(setting.GetPort().GetNumber()) == port {
			if hash := setting.GetLoadBalancer().GetConsistentHash(); hash != nil {
				return hash
			}
			break
		}
	}
	return policy.GetLoadBalancer().GetConsistentHash()
}
