package route

import (
	"cmp"
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
)

// virtualHost is one virtual host of a sidecar's route configuration.
type virtualHost struct {
	name    string
	port    int
	domains []string       // in istiod's order
	sorted  []string       // in byte order
	routes  *routeSet      // nil only for the last resort's
	service *scope.Service // nil: a host that is no service
	by      result.Ref
	message *routev3.VirtualHost // the last resort
}

// buildHosts makes the virtual hosts of an egress listener for a port; 0 is
// all ports (RDS-4, RDS-5). Only those of the wanted hosts are certain to be complete.
// The short names are those of clients in dnsDomain.
func (b *Builder) buildHosts(x *listenerIndex, port int, dnsDomain string, wanted hostSet) []virtualHost {
	current := &b.routes.current
	ps := b.portServices(x, port)
	b.tellHosts(x, ps)
	groups := make([]hostGroup, 0, cmp.Or(len(wanted), len(ps.list)))
	selected := ps.selection(x, wanted)
	for _, vs := range selected.virtualServices {
		if !b.cannotExplain(vs) && (port == 80 || b.matches(ps, vs)) {
			groups = append(groups, b.hostGroups(current.scope, current.proxy, x, ps, vs)...)
		}
	}
	routed := map[*scope.Service]bool{}
	for i := range groups {
		for _, svc := range groups[i].services {
			routed[svc] = true
		}
	}
	for i, svc := range selected.services {
		if svc.Resolution == mesh.Alias || routed[svc] || b.ExclusionsOnly && !b.Rec.ExplainsSubject(b.hostKey(svc.Host)) {
			continue
		}
		for _, sp := range ps.ports(svc) {
			if sp.Protocol.IsHTTP() || sp.Protocol.IsAuto() {
				groups = append(groups, hostGroup{
					port: sp.Number, services: selected.services[i : i+1 : i+1],
					routes: b.defaultRouteSet(current.scope, current.proxy, svc, sp.Number),
				})
			}
		}
	}
	hosts := b.nameHosts(groups, port, dnsDomain)
	slices.SortStableFunc(hosts, compareHosts)
	return hosts
}

// nameHosts gives each virtual host its domains; a name or domain that is
// taken stays with the first (RDS-6).
func (b *Builder) nameHosts(groups []hostGroup, port int, dnsDomain string) []virtualHost {
	names := &b.routes.names
	names.next()
	for i := range groups {
		for _, svc := range groups[i].services {
			host := b.hostKey(svc.Host)
			names.know(host)
			if port == 0 {
				names.know(envoy.HostPort(host, groups[i].port))
			}
		}
	}
	out := make([]virtualHost, 0, len(groups))
	taken := make(map[string]*scope.Service, len(groups))
	add := func(g *hostGroup, host string, svc *scope.Service) {
		vh := virtualHost{name: envoy.HostPort(host, g.port), port: g.port, routes: g.routes, service: svc, by: g.by}
		if first, isTaken := taken[vh.name]; isTaken {
			names.lost = names.lost || first != svc // a second VirtualService for a host is shadowed in every namespace
			b.tellTaken(g, host)
			return
		}
		taken[vh.name] = svc
		var e *expansion
		if svc != nil {
			e = b.expand(b.routes.current.proxy, dnsDomain, svc, port, g.port)
		} else {
			e = b.newExpansion([]string{domainHost(host)}, nil)
		}
		vh.domains, vh.sorted = names.take(e)
		if port == 0 && g.port != 80 {
			vh.keepWithPort()
		}
		if len(vh.domains) > 0 {
			out = append(out, vh)
		} else if svc != nil {
			names.omitsService = true
		}
	}
	for i := range groups {
		g := &groups[i]
		for _, host := range g.names {
			add(g, b.hostKey(host), nil)
		}
		for _, svc := range g.services {
			add(g, b.hostKey(svc.Host), svc)
		}
	}
	return out
}

// know marks a name as some service's own.
func (n *domainNames) know(name string) { n.known[n.id(name)] = n.round }

// take returns the domains of e that are free, in istiod's order and in byte
// order, and marks them as taken.
func (n *domainNames) take(e *expansion) (domains, sorted []string) {
	free := func(i int) bool {
		exact := e.exact[i]
		return n.taken[e.lower[i]] != n.round && (exact < 0 || n.known[exact] != n.round)
	}
	kept := make([]bool, len(e.domains))
	all := true
	for i := range e.domains {
		kept[i] = free(i)
		all = all && kept[i]
		if kept[i] {
			n.taken[e.lower[i]] = n.round
		}
	}
	if all {
		return e.domains, e.sorted
	}
	n.lost = true
	if n.contested == nil {
		n.contested = map[int32]bool{}
	}
	for i, d := range e.domains {
		if kept[i] {
			domains = append(domains, d)
		} else {
			n.contested[e.lower[i]] = true
		}
	}
	return domains, envoy.SortedSet(domains)
}

// keepWithPort leaves only the domains that name a port: what a proxy for all
// ports may hold for a port other than 80.
func (vh *virtualHost) keepWithPort() {
	var domains []string
	for _, d := range vh.domains {
		if strings.Contains(d, ":") {
			domains = append(domains, d)
		}
	}
	vh.domains, vh.sorted = domains, envoy.SortedSet(domains)
}

// builtHost is a measured virtual host. Its message is nil unless the run retains messages.
type builtHost struct {
	part    result.Part
	message *routev3.VirtualHost
}

// builtHostKey holds everything that the virtual host of a service is built from.
type builtHostKey struct {
	name     string
	service  *mesh.Service
	domains  *string // identifies the list by its first element: scopes share expansions
	routes   *routeSet
	attempts bool
}

// sharedHost builds a virtual host once for all scopes that have it.
func (b *Builder) sharedHost(vh *virtualHost) *builtHost {
	var key builtHostKey
	if vh.service != nil {
		key = builtHostKey{vh.name, vh.service.Service, &vh.domains[0], vh.routes, b.routes.current.attempts}
		if known := b.routes.hosts[key]; known != nil && known.part.By == vh.by {
			return known
		}
	}
	built := &builtHost{part: b.virtualHostPart(vh)}
	if b.Retain {
		built.message, _ = b.Pool.Intern(vh.name, built.part.Digest, b.virtualHostMessage(vh)).(*routev3.VirtualHost)
	}
	if vh.service != nil {
		b.routes.hosts[key] = built
	}
	return built
}

// VirtualHostPart counts a virtual host without building its routes again.
func (b *Builder) virtualHostPart(vh *virtualHost) result.Part {
	if vh.message != nil {
		part := b.Digests.VirtualHostPart(vh.message)
		part.By = vh.by
		return part
	}
	part := result.Part{
		Name: vh.name, Domains: vh.sorted, To: vh.routes.to, Matches: vh.routes.matches, From: vh.routes.from,
		By: vh.by, Bytes: envoy.FieldBytes(b.virtualHostBytes(vh)),
	}
	if b.Digests {
		part.Fails = vh.routes.fails
		part.Digest = b.Digests.Host(vh.name, vh.sorted, vh.routes.digest, &routev3.VirtualHost{
			IncludeRequestAttemptCount: b.routes.current.attempts, TypedPerFilterConfig: b.hostFilters(vh),
		})
	}
	if vh.service != nil {
		part.Service = vh.service.Host
	}
	return part
}

// virtualHostPartBytes is the virtual host's share of its configuration.
func (b *Builder) virtualHostPartBytes(vh *virtualHost) int64 {
	if vh.message != nil {
		return envoy.FieldBytes(int64(proto.Size(vh.message)))
	}
	return envoy.FieldBytes(b.virtualHostBytes(vh))
}

// virtualHostBytes adds up the length of virtualHostMessage.
func (b *Builder) virtualHostBytes(vh *virtualHost) int64 {
	bytes := envoy.FieldBytes(int64(len(vh.name))) + vh.routes.bytes
	for _, d := range vh.domains {
		bytes += envoy.FieldBytes(int64(len(d)))
	}
	if b.routes.current.attempts {
		bytes += 2
	}
	if filters := b.hostFilters(vh); filters != nil {
		bytes += int64(proto.Size(&routev3.VirtualHost{TypedPerFilterConfig: filters}))
	}
	return bytes
}

// hostFilters is what the filters of the listener read from a virtual host; nil for nothing.
func (b *Builder) hostFilters(vh *virtualHost) map[string]*anypb.Any {
	session := b.persistentSession(vh.service)
	if session == nil {
		return nil
	}
	return map[string]*anypb.Any{sessionFilterName: sessionPerRoute(session)}
}

// virtualHostMessage is the virtual host as istiod sends it.
func (b *Builder) virtualHostMessage(vh *virtualHost) *routev3.VirtualHost {
	if vh.message != nil {
		return vh.message
	}
	return &routev3.VirtualHost{
		Name: vh.name, Domains: vh.domains, Routes: vh.routes.build(),
		IncludeRequestAttemptCount: b.routes.current.attempts,
		TypedPerFilterConfig:       b.hostFilters(vh),
	}
}

// originParts are the parts of a patched route configuration, with the origin
// of the virtual hosts that were there before and of those that patches added.
func originParts(on envoy.Digests, rc *routev3.RouteConfiguration, hosts []virtualHost, added map[*routev3.VirtualHost]*patch.Patch) []result.Part {
	byName := make(map[string]*virtualHost, len(hosts))
	for i := range hosts {
		byName[hosts[i].name] = &hosts[i]
	}
	parts := make([]result.Part, 0, len(rc.GetVirtualHosts()))
	for _, message := range rc.GetVirtualHosts() {
		part := on.VirtualHostPart(message)
		if p := added[message]; p != nil {
			part.By = p.Filter.Ref()
		} else if vh := byName[part.Name]; vh != nil {
			part.By = vh.by
			if vh.service != nil {
				part.Service = vh.service.Host
			}
		}
		parts = append(parts, part)
	}
	envoy.SortVirtualHostParts(parts)
	return parts
}
