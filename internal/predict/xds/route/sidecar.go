package route

import (
	"slices"
	"strconv"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
)

const (
	httpProxyRoute  = "http_proxy"
	unixRoutePrefix = "unix://"
)

// routeName is a sidecar's route name read back (RDS-1).
type routeName struct {
	name    string
	port    int  // 0: http_proxy or a unix socket
	sniffed bool // "<host>:<port>": of one service whose protocol is sniffed
}

// parseRouteName tells what a name stands for; ok is false for one that istiod
// does not know.
func parseRouteName(name string) (r routeName, ok bool) {
	r.name = name
	unix := strings.HasPrefix(name, unixRoutePrefix)
	colon := strings.IndexByte(name, ':')
	r.sniffed = !unix && colon >= 0
	port := name
	if !unix {
		port = name[colon+1:]
	}
	number, err := strconv.Atoi(port)
	if err == nil {
		r.port = number
	}
	return r, err == nil || unix || name == httpProxyRoute
}

// scopeRoutes is what the route configurations of one scope share.
type scopeRoutes struct {
	scope     *scope.Scope
	proxy     *mesh.Proxy
	listeners map[*scope.EgressListener]*listenerIndex
	byPort    map[int][]virtualHost
	byDomain  map[int]map[string]int // positions in byPort by domain
	lost      map[int]bool           // by port: some host gave way to another
	attempts  bool
	alike     *Alike // nil: shared with no other scope
	reasons   map[*scope.EgressListener]result.ReasonID

	own       *ownHosts                 // found on first use
	overrides map[string]*hostOverrides // by route configuration
}

// sniffedKey is all that a route configuration for one service depends on.
type sniffedKey struct {
	name     string
	svc      *mesh.Service
	routes   *routeSet
	attempts bool
	because  result.ReasonID
}

// Sidecar is the route configuration that a sidecar gets by a name that
// its listeners refer to (RDS-3 to RDS-8, RDS-13; Istio
// pilot/pkg/networking/core/httproute.go). The resource may be shared between
// scopes. alike is what scopes like it share; nil: it has no like.
func (b *Builder) Sidecar(s *scope.Scope, p *mesh.Proxy, name string, alike *Alike) *result.Resource {
	out := &result.Resource{Name: name}
	r, ok := parseRouteName(name)
	if !ok {
		empty := &routev3.RouteConfiguration{Name: name, ValidateClusters: wrapperspb.Bool(false)}
		out.Bytes, out.Message = b.Size(empty), b.Retained(empty)
		return out
	}
	if b.enterScope(s, p, alike); b.ExclusionsOnly {
		b.portHosts(r)
		return out
	}
	because := b.routeReason(s.EgressFor(r.port, name))
	patches := b.patcher.For(p)
	patched := b.patcher.ChangesRoute(patches, networking.EnvoyFilter_SIDECAR_OUTBOUND, name)
	if b.Brief && !r.sniffed && !patched {
		out = b.briefRoute(s, p, r)
		out.Because = append(out.Because, because)
		return out
	}
	overrides := b.hostsInCommon(r)
	if overrides != nil && !patched && b.Keep == nil {
		out = b.withOverrides(overrides)
		out.Because = append(out.Because, because)
		return out
	}
	hosts := b.routeHosts(r)
	out.Because = append(b.originsOf(hosts), because)
	out.Contributions = b.hostContributions(hosts)
	if patched {
		rc := b.routeConfiguration(name, hosts)
		added := b.patcher.Routes(rc, patches, networking.EnvoyFilter_SIDECAR_OUTBOUND, nil)
		out.Because = append(out.Because, b.patcher.AppliedReasons()...)
		out.Name = rc.GetName()
		out.Bytes, out.Message = b.Size(rc), b.Retained(rc)
		out.Digest, out.Objects = b.Digests.Configuration(rc), envoy.RouteConfigurationObjects(rc)
		out.Contributions = append(out.Contributions, b.patcher.Contributions(name, out.Bytes)...)
		out.Parts = originParts(b.Digests, rc, hosts, added)
		return out
	}
	if b.Keep != nil {
		b.Keep(b.routeConfiguration(name, hosts))
	}
	if r.sniffed && len(hosts) == 1 && hosts[0].service != nil {
		key := sniffedKey{name, hosts[0].service.Service, hosts[0].routes, b.routes.current.attempts, because}
		if known := b.routes.sniffed[key]; known != nil {
			return known
		}
		b.routes.sniffed[key] = out
		out.Service = hosts[0].service.Host
	}
	b.setParts(out, hosts)
	b.expandParts(out)
	return out
}

func objectsOf(hosts []virtualHost) (out result.EnvoyObjects) {
	for i := range hosts {
		if vh := &hosts[i]; vh.message != nil {
			out.Add(envoy.RouteObjects(vh.message.GetRoutes()))
		} else {
			out.Add(vh.routes.objects)
		}
	}
	return out
}

// originsOf are the reasons of the other objects whose routes virtual hosts have.
func (b *Builder) originsOf(hosts []virtualHost) []result.ReasonID {
	var out []result.ReasonID
	seen := map[*routeSet]bool{}
	for i := range hosts {
		set := hosts[i].routes
		if set == nil || set.vs == nil || len(set.vs.Origins) == 0 || seen[set] {
			continue
		}
		seen[set] = true
		out = append(out, b.originReasons(set.vs)...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// sidecarConfiguration is a sidecar's route configuration without virtual hosts (SIZE-21).
func sidecarConfiguration(name string) *routev3.RouteConfiguration {
	return &routev3.RouteConfiguration{
		Name:                           name,
		ValidateClusters:               wrapperspb.Bool(false),
		MaxDirectResponseBodySizeBytes: wrapperspb.UInt32(1 << 20),
		IgnorePortInHostMatching:       true,
	}
}

// routeConfiguration is the whole message.
func (b *Builder) routeConfiguration(name string, hosts []virtualHost) *routev3.RouteConfiguration {
	rc := sidecarConfiguration(name)
	for i := range hosts {
		rc.VirtualHosts = append(rc.VirtualHosts, b.virtualHostMessage(&hosts[i]))
	}
	return rc
}

func (b *Builder) enterScope(s *scope.Scope, p *mesh.Proxy, alike *Alike) {
	current := &b.routes.current
	if current.scope == s && current.proxy == p {
		return
	}
	listeners := current.listeners
	if current.scope == nil || !slices.Equal(current.scope.Egress, s.Egress) {
		listeners = map[*scope.EgressListener]*listenerIndex{}
	}
	*current = scopeRoutes{
		scope: s, proxy: p, alike: alike, listeners: listeners, overrides: map[string]*hostOverrides{},
		byPort: map[int][]virtualHost{}, lost: map[int]bool{}, byDomain: map[int]map[string]int{},
		attempts: filter.HeadersOf(p, filter.Outbound).AttemptCount,
		reasons:  map[*scope.EgressListener]result.ReasonID{},
	}
}

// routeHosts are the virtual hosts of a route configuration, by name, the last resort at the end.
func (b *Builder) routeHosts(r routeName) []virtualHost {
	overrides := b.hostsInCommon(r)
	if overrides != nil {
		return b.withLastResort(overrides.all())
	}
	return b.unsharedRouteHosts(r)
}

// unsharedRouteHosts is like routeHosts, but does not start from the common scope's list.
func (b *Builder) unsharedRouteHosts(r routeName) []virtualHost {
	switch {
	case r.sniffed && r.port != 0:
		return b.sniffedHosts(r)
	case r.sniffed:
		return keepSniffed(b.portHosts(r), r.name)
	}
	return b.withLastResort(b.portHosts(r))
}

// withLastResort returns a copy of some virtual hosts, followed by the one for all other domains.
func (b *Builder) withLastResort(hosts []virtualHost) []virtualHost {
	return slices.Concat(hosts, []virtualHost{b.lastResort(b.routes.current.scope, b.routes.current.proxy)})
}

// sniffedHosts are those of "<host>:<port>": the one with the domain, for every
// domain now (RDS-7).
func (b *Builder) sniffedHosts(r routeName) []virtualHost {
	var out []virtualHost
	for _, domain := range []string{r.name, r.name[:strings.LastIndexByte(r.name, ':')]} {
		vh := b.portHostWithDomain(r, domain)
		if vh != nil && (len(out) == 0 || out[0].name != vh.name) {
			out = append(out, *vh)
		}
	}
	return takeAll(out)
}

// portHostWithDomain returns nil if none of the portHosts has a domain.
func (b *Builder) portHostWithDomain(r routeName, domain string) *virtualHost {
	overrides := b.hostsInCommon(routeName{name: strconv.Itoa(r.port), port: r.port})
	if overrides != nil {
		return b.hostWithDomain(overrides, domain)
	}
	current := &b.routes.current
	hosts := b.portHosts(r)
	positions := current.byDomain[r.port]
	if positions == nil {
		positions = map[string]int{}
		for i := range hosts {
			for _, d := range hosts[i].domains {
				positions[d] = i
			}
		}
		current.byDomain[r.port] = positions
	}
	if i, found := positions[domain]; found {
		return &hosts[i]
	}
	return nil
}

func keepSniffed(hosts []virtualHost, name string) []virtualHost {
	host := name[:strings.LastIndexByte(name, ':')]
	return takeAll(slices.DeleteFunc(slices.Clone(hosts), func(vh virtualHost) bool {
		return !slices.Contains(vh.domains, name) && !slices.Contains(vh.domains, host)
	}))
}

// takeAll lets a virtual host that is the only one match every domain.
func takeAll(hosts []virtualHost) []virtualHost {
	if len(hosts) == 1 {
		hosts[0].domains = []string{"*"}
		hosts[0].sorted = hosts[0].domains
	}
	return hosts
}

// servesAllPorts reports an HTTP proxy listener, whose route has the virtual hosts of every port.
func servesAllPorts(e *scope.EgressListener) bool {
	return e.Spec.GetPort() != nil && mesh.ParseProtocol(e.Spec.GetPort().GetProtocol()) == mesh.HTTPProxy
}

// portHosts are the virtual hosts for a port by name, without the last resort.
func (b *Builder) portHosts(r routeName) []virtualHost {
	current := &b.routes.current
	key := r.port
	if key != 0 {
		if hosts, ok := current.byPort[key]; ok {
			return hosts
		}
	}
	e := current.scope.EgressFor(r.port, r.name)
	if e == nil {
		return nil
	}
	port := r.port
	if servesAllPorts(e) {
		port = 0
	}
	hosts := b.buildHosts(b.listenerIndexOf(e), port, current.proxy.Domain, nil)
	current.lost[key] = b.routes.names.lost
	if key != 0 {
		current.byPort[key] = hosts
	}
	return hosts
}

func (b *Builder) listenerIndexOf(e *scope.EgressListener) *listenerIndex {
	indexes := b.routes.current.listeners
	if indexes[e] == nil {
		indexes[e] = indexListener(e)
	}
	return indexes[e]
}

// routeReason says why a route configuration is there: the egress listener.
func (b *Builder) routeReason(e *scope.EgressListener) result.ReasonID {
	current := &b.routes.current
	if known, ok := current.reasons[e]; ok {
		return known
	}
	id := b.Rec.Included(egressReason(current.scope, e))
	current.reasons[e] = id
	return id
}

func egressReason(s *scope.Scope, e *scope.EgressListener) result.Reason {
	reason := result.Reason{Rule: "RDS-1", Text: "a listener uses this route configuration"}
	if e != nil && e.Spec != nil && s.Sidecar != nil {
		reason.Object = s.Sidecar.Ref()
		reason.Field = "spec.egress[" + strconv.Itoa(e.Index) + "]"
	}
	return reason
}
