package listener

import (
	"slices"
	"sync"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// decodedChain holds what depends only on a chain's content. Decoding is expensive, so equal chains share it through the run's pool.
type decodedChain struct {
	once     sync.Once
	sites    []inboundSite // the connection managers with an inline route
	tagSites []tagSite     // the connection managers with tracing
	// content is the chain's, without the hosts in its routes' operations.
	content                       result.Digest
	targets, operations, failures []string
	extensions                    []string            // the filters whose configuration comes from ECDS
	objects                       result.EnvoyObjects // of the other filters
}

func (b *Builder) decode(fc *listenerv3.FilterChain) *decodedChain {
	c, isShared := b.listeners.decoded[fc]
	if c != nil {
		return c
	}
	c = &decodedChain{}
	if b.Pool != nil {
		c, _ = b.Pool.Intern("", b.Digests.Of(fc), c).(*decodedChain)
	}
	if isShared {
		b.listeners.decoded[fc] = c
	}
	c.once.Do(func() {
		managers := envoy.ConnectionManagers(fc)
		for i, f := range fc.GetFilters() {
			if f.GetConfigDiscovery() != nil {
				c.extensions = append(c.extensions, f.GetName())
			}
			c.objects.Add(b.filterObjects(f.GetTypedConfig()))
			for _, h := range managers[i].GetHttpFilters() {
				c.objects.Add(b.filterObjects(h.GetTypedConfig()))
			}
			if managers[i] != nil {
				c.addManager(managers[i], f, fc)
			}
		}
		c.targets = envoy.DecodedChainTargets(fc, managers)
		c.content, c.operations, c.failures = b.Digests.ChainDetails(fc, managers)
	})
	return c
}

func (c *decodedChain) addManager(m *hcmv3.HttpConnectionManager, f *listenerv3.Filter, fc *listenerv3.FilterChain) {
	if hosts := m.GetRouteConfig().GetVirtualHosts(); len(hosts) > 0 && len(hosts[0].GetRoutes()) > 0 {
		c.sites = append(c.sites, siteOf(m, f))
	}
	if site := tracingSite(m); site != nil {
		site.sizes = []int{proto.Size(m.Tracing), proto.Size(m), proto.Size(f.GetTypedConfig()), proto.Size(f), proto.Size(fc)}
		c.tagSites = append(c.tagSites, *site)
	}
	inline := envoy.RouteConfigurationObjects(m.GetRouteConfig()) // the listener's size accounts for the routes themselves
	c.objects.Add(result.EnvoyObjects{LuaScripts: inline.LuaScripts, LuaBytes: inline.LuaBytes})
	for _, h := range m.GetHttpFilters() {
		if h.GetConfigDiscovery() != nil {
			c.extensions = append(c.extensions, h.GetName())
		}
	}
}

// decodedListener combines the decoded chains of a listener.
type decodedListener struct {
	parts      []result.Part
	tagSites   []tagSite
	extensions []string // sorted
	objects    result.EnvoyObjects
}

func (b *Builder) decodeListener(l *listenerv3.Listener, origins chainOrigins) (out decodedListener) {
	decoded := map[*listenerv3.FilterChain]*decodedChain{}
	parts, chains := envoy.ListenerChainsFunc(l, origins, func(fc *listenerv3.FilterChain) []string {
		c := b.decode(fc)
		decoded[fc] = c
		out.tagSites = append(out.tagSites, c.tagSites...)
		out.extensions = append(out.extensions, c.extensions...)
		return c.targets
	})
	for i, fc := range chains {
		c := decoded[fc]
		parts[i].Digest = b.Digests.Join([]result.Digest{c.content}, c.operations...)
		parts[i].Fails = c.failures
		out.objects.Add(b.objectsOf(c))
	}
	out.parts = parts
	slices.Sort(out.extensions)
	out.extensions = slices.Compact(out.extensions)
	return out
}
