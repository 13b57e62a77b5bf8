package xds

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/listener"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
)

// zoneCache has the listeners and routes of the scopes that differ only in their endpoints. One DestinationRule with outlier
// detection gives each zone its own scopes. With three zones and 360 nodes, sharing saves 15% of the CPU time of scope.
type zoneCache struct {
	listeners listenerCache
	routes    *list           // nil until it is built
	editable  map[string]bool // see shared.editable
}

// listenerCache has the outbound listeners of scopes with the same services and routes.
type listenerCache map[listener.Key]*listenerVariants

// listenerVariants are the same listeners for scopes whose first proxies have names of different lengths (SIZE-15).
type listenerVariants struct {
	built  *listeners // nil if the builder has only kept those of an earlier prediction, which it must not change
	bySize map[listener.Sizes]*listeners
}

func (c listenerCache) variants(key listener.Key) *listenerVariants {
	if c[key] == nil {
		c[key] = &listenerVariants{bySize: map[listener.Sizes]*listeners{}}
	}
	return c[key]
}

// routingKey is equal for the scopes that share their listeners and routes.
func routingKey(key scope.Key) scope.Key {
	if edits.NoShortcuts {
		return key
	}
	return key.ForRouting()
}

func (b *Builder) zoneCacheOf(s *scope.Scope, p *mesh.Proxy) *zoneCache {
	zones, key := b.replicasOf(p).zones, routingKey(s.Key)
	if zones[key] == nil {
		zones[key] = &zoneCache{listeners: listenerCache{}}
	}
	return zones[key]
}

// commonListenersOf returns the cache for the default scopes that do not override any listener.
func (b *Builder) commonListenersOf(key commonKey) listenerCache {
	key.key = routingKey(key.key)
	if b.commonListeners[key] == nil {
		b.commonListeners[key] = listenerCache{}
	}
	return b.commonListeners[key]
}

// outboundListeners returns the listeners of a sidecar's scope, with the sizes that they have for p.
func (b *Builder) outboundListeners(cache listenerCache, s *scope.Scope, p *mesh.Proxy) *listeners {
	variants, sizes := cache.variants(b.listeners.KeyOf(s, p)), listener.SizesOf(p)
	if known := variants.bySize[sizes]; known != nil {
		return known
	}
	if variants.built == nil || edits.NoShortcuts {
		excluded := b.run.Rec.During(func() { variants.built = b.listenersOf(s, b.listeners.Outbound(s, p)) })
		variants.built.excluded = excluded
	}
	variants.bySize[sizes] = b.resized(s, variants.built, sizes)
	return variants.bySize[sizes]
}

// resized returns listeners with the sizes that they have for another proxy.
func (b *Builder) resized(s *scope.Scope, built *listeners, sizes listener.Sizes) *listeners {
	if !slices.ContainsFunc(built.all, func(l *listener.Listener) bool { return l.BytesFor(sizes) != l.Bytes }) {
		return built
	}
	out := new(*built)
	out.all = make([]*listener.Listener, len(built.all))
	resources := make([]*result.Resource, len(built.all))
	for i, l := range built.all {
		out.all[i] = b.listeners.Resize(l, sizes)
		resources[i] = &out.all[i].Resource
	}
	out.list = b.sharedListOf(s, resources)
	out.sizings = map[listener.Sizes]*sizing{}
	return out
}
