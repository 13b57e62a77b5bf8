package xds

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/xds/cluster"
	"github.com/mesh-audit/mesh-audit/audit/xds/listener"
	"github.com/mesh-audit/mesh-audit/audit/xds/patch"
	"github.com/mesh-audit/mesh-audit/audit/xds/route"
	"github.com/mesh-audit/mesh-audit/audit/xds/run"
	"github.com/mesh-audit/mesh-audit/internal/shared/edits"
)

// list is resources of one type, added up. It is not changed once made, since
// scopes share it.
type list struct {
	resources []*result.Resource // sorted by name
	bytes     int64
	endpoints int
	fan       *run.Fan
}

// TypeFan is the Fan of a list of one xDS type.
type TypeFan struct {
	Type string
	*run.Fan
}

// listOf adds resources up.
func (b *Builder) listOf(s *scope.Scope, resources []*result.Resource) *list {
	l := &list{resources: resources}
	fan := &run.Fan{}
	add := func(host string, bytes int64) { b.run.Fans.Add(fan, b.run.ServiceID(s, host), bytes) }
	for _, r := range resources {
		l.bytes += r.Bytes
		l.endpoints += r.Endpoints
		fan.Rest += r.Divide(add)
	}
	l.fan = b.run.Fans.Done(fan)
	return l
}

// listeners are the outbound listeners of a scope's sidecars, with what is
// needed to tell a single proxy's difference.
type listeners struct {
	*list
	all       []*listener.Listener            // in the order of list
	names     []string                        // of route configurations that they refer to, sorted
	byAddress map[string][]*listener.Listener // those that the proxy with the address does not get
	routeUses map[string]int                  // by route configuration
	sizings   map[listener.Sizes]*sizing
	excluded  []scope.Exclusion
}

func (b *Builder) listenersOf(s *scope.Scope, all []*listener.Listener) *listeners {
	out := &listeners{all: all, byAddress: map[string][]*listener.Listener{}, routeUses: map[string]int{}, sizings: map[listener.Sizes]*sizing{}}
	resources := make([]*result.Resource, 0, len(all))
	for _, l := range all {
		resources = append(resources, &l.Resource)
		if l.OwnAddress != "" {
			out.byAddress[l.OwnAddress] = append(out.byAddress[l.OwnAddress], l)
		}
		for _, r := range l.Routes {
			out.routeUses[r]++
		}
	}
	out.list = b.listOf(s, resources)
	out.names = slices.Sorted(maps.Keys(out.routeUses))
	return out
}

// commonKey is what decides the clusters and load assignments of scopes that
// are alike.
type commonKey struct {
	common  *scope.Common
	key     scope.Key // without namespace and domain, which only names in routes depend on
	shape   cluster.Shape
	patches *patch.Set
}

// commonLists are lists that such scopes share; nil: not made yet.
type commonLists struct {
	clusters, endpoints *list
	listeners           map[listener.Key]*listeners
	uses                func() []result.Ref // see ScopeResult.Uses
}

// common finds the lists that a scope shares with others; empty ones if it
// shares none.
func (b *Builder) common(s *scope.Scope, p *mesh.Proxy) *commonLists {
	key, alike := b.commonKeyOf(s, p)
	if !alike {
		return &commonLists{listeners: map[listener.Key]*listeners{}}
	}
	known := b.commons[key]
	if known == nil {
		known = &commonLists{listeners: map[listener.Key]*listeners{}}
		b.commons[key] = known
	}
	overrides := s.Overrides()
	if len(overrides.Hosts) == 0 {
		return known
	}
	own := &commonLists{listeners: known.listeners}
	if overrides.Settings {
		own.listeners = map[listener.Key]*listeners{}
	}
	return own
}

// alikeRoutesOf returns the virtual hosts that a sidecar's scope shares with others, or nil. EnvoyFilters patch a copy of them.
func (b *Builder) alikeRoutesOf(s *scope.Scope) *route.Alike {
	common := commonOf(s)
	if common == nil || s.Kind != mesh.SidecarProxy || s.Overrides().Hashing || common.HasOwnRoutes(s.Namespace) {
		return nil
	}
	key := commonKey{common: common, key: s.Key}
	key.key.Namespace, key.key.Domain = "", ""
	if b.alikeRoutes[key] == nil {
		b.alikeRoutes[key] = &route.Alike{}
	}
	return b.alikeRoutes[key]
}

// commonOf returns what a scope shares with others, apart from the hosts whose DestinationRules it overrides.
func commonOf(s *scope.Scope) *scope.Common {
	if edits.NoShortcuts {
		return s.Common()
	}
	return s.Overrides().Common
}

func (b *Builder) commonKeyOf(s *scope.Scope, p *mesh.Proxy) (key commonKey, alike bool) {
	common := commonOf(s)
	if common == nil || common.NamespaceMatters || s.Kind == mesh.WaypointProxy ||
		s.Kind == mesh.RouterProxy && b.run.View.Flags.FilterGatewayClusterConfig {
		return key, false
	}
	patches := b.patcher.For(p)
	key = commonKey{common: common, key: s.Key, shape: b.clusters.ShapeOf(p, patches), patches: patches}
	key.key.Namespace, key.key.Domain = "", ""
	return key, true
}
