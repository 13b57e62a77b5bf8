package dataplane

import (
	"slices"
	"sync"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// configCache holds Envoy configurations. All proxies of a scope share one outbound configuration,
// the replicas of a workload share one inbound configuration, and all of them share messages.
type configCache struct {
	audit  *result.Audit            // nil if there is none, or if it has no messages
	groups map[string]*result.Group // by ID
	scopes map[string]*result.Scope // by ID
	// sameOutbound has an audited proxy for a stand-in; see shareOutbound.
	sameOutbound map[*mesh.Proxy]*mesh.Proxy

	builders map[*mesh.View]*configBuilder
	envoys   map[any]*lazyEnvoy                                   // by the key from source
	fixed    map[xdslist.Key[*result.Resource]][]*result.Resource // the clusters of a list that belong to no service
	names    map[nameQuery][]calls.Endpoint
	messages *messageLists

	fixedSegments xdslist.Segments[*result.Resource, []*result.Resource]

	reuse *endpointReuse // see Network.ReuseConfig; can be nil
}

type configBuilder struct {
	*xds.Builder
	scoper *scope.Scoper
}

type workloadKey struct {
	scope    *scope.Scope
	workload string
}

func newConfigCache(audit *result.Audit) configCache {
	c := configCache{builders: map[*mesh.View]*configBuilder{}, envoys: map[any]*lazyEnvoy{}, names: map[nameQuery][]calls.Endpoint{}}
	c.messages = &messageLists{}
	if audit == nil || len(audit.Scopes) == 0 || len(messages[*clusterv3.Cluster](audit.Scopes[0].Resources.CDS)) == 0 {
		return c
	}
	c.audit, c.groups, c.scopes = audit, map[string]*result.Group{}, map[string]*result.Scope{}
	c.sameOutbound = map[*mesh.Proxy]*mesh.Proxy{}
	c.fixed = map[xdslist.Key[*result.Resource]][]*result.Resource{}
	for i := range audit.Groups {
		c.groups[audit.Groups[i].ID] = &audit.Groups[i]
	}
	for i := range audit.Scopes {
		c.scopes[audit.Scopes[i].ID] = &audit.Scopes[i]
	}
	return c
}

func (c *configCache) builder(view *mesh.View) *configBuilder {
	if c.builders[view] == nil {
		recorder := scope.NewRecorder()
		scoper := scope.NewScoper(view, recorder)
		scoper.BriefReasons() // nothing reads the reasons, and more scopes share their clusters
		scoper.OmitEgressReasons()
		c.builders[view] = &configBuilder{xds.New(view, scoper, recorder), scoper}
		c.builders[view].RetainMessages()
		c.builders[view].ShareRoutes()
	}
	return c.builders[view]
}

// source returns a key that proxies with the same configuration share, and a function that
// returns the configuration.
func (c *configCache) source(proxy *mesh.Proxy, inbound bool) (key any, load func() result.Resources) {
	if other := c.sameOutbound[proxy]; other != nil && !inbound {
		proxy = other
	}
	if c.audit != nil {
		if audited := c.audit.Find(proxy.Namespace, proxy.QualifiedName()); audited != nil {
			group := c.groups[audited.Group]
			if inbound {
				if key = group; len(group.Resources.LDS) > 0 && len(group.Resources.ECDS)+len(c.scopes[group.Scope].Resources.ECDS) == 0 {
					key = group.Resources.LDS[0] // the replicas of a headless Service are separate groups, but share this
				}
				return key, func() result.Resources { return c.inboundResources(group) }
			}
			return c.scopes[group.Scope], func() result.Resources { return c.scopes[group.Scope].Resources }
		}
	}
	return c.built(proxy, inbound)
}

// built is like source, but ignores the audit.
func (c *configCache) built(proxy *mesh.Proxy, inbound bool) (key any, load func() result.Resources) {
	b := c.builder(proxy.View)
	if inbound {
		return workloadKey{b.scoper.For(proxy), b.InboundKey(proxy)}, func() result.Resources { return b.Inbound(proxy) }
	}
	return b.scoper.For(proxy), func() result.Resources { return b.Outbound(proxy) }
}

// inboundResources returns a group's own resources and the passthrough clusters and extension configurations of its scope.
func (c *configCache) inboundResources(group *result.Group) result.Resources {
	shared := c.scopes[group.Scope]
	list := xdslist.KeyOf(shared.Resources.CDS)
	if c.fixed[list] == nil {
		c.fixed[list] = xdslist.Convert(&c.fixedSegments, shared.Resources.CDS, withoutService)
	}
	resources := group.Resources
	resources.CDS = slices.Concat(resources.CDS, c.fixed[list])
	resources.ECDS = slices.Concat(resources.ECDS, shared.Resources.ECDS)
	return resources
}

func withoutService(clusters []*result.Resource) (fixed []*result.Resource) {
	for _, cluster := range clusters {
		if cluster.Service == "" {
			fixed = append(fixed, cluster)
		}
	}
	return fixed
}

// Envoy returns the inbound configuration of a sidecar if via is calls.Inbound, and its outbound
// configuration otherwise. A gateway or waypoint has only one configuration. The pod must have a proxy.
func (n *Network) Envoy(pod *Pod, via calls.Via) *calls.Proxy {
	inbound, cached := via == calls.Inbound && !pod.relays(), &pod.outbound
	if inbound {
		cached = &pod.inbound
	}
	if *cached != nil {
		return *cached
	}
	source := n.configs.source
	if n.configs.reuse != nil {
		*cached = n.reusedEnvoy(pod, inbound)
		if *cached != nil {
			return *cached
		}
		source = n.configs.built // the audit has the earlier endpoints
	}
	key, load := source(pod.proxy, inbound)
	*cached = n.lazyEnvoyOf(pod.proxy, key, load).config()
	return *cached
}

// lazyEnvoy is a configuration that can be checked without being loaded.
type lazyEnvoy struct {
	config     func() *calls.Proxy
	rejections func() []*Rejection
}

// lazyEnvoyOf takes the results of configCache.source. Loading and checking each list the messages,
// because keeping the lists would take memory for each namespace and service.
func (n *Network) lazyEnvoyOf(proxy *mesh.Proxy, key any, load func() result.Resources) *lazyEnvoy {
	if known := n.configs.envoys[key]; known != nil {
		return known
	}
	resources := load()
	e := &lazyEnvoy{}
	e.rejections = n.checkLater(proxy, func(risk Risk) calls.Messages { return n.configs.messages.toCheck(resources, risk) })
	e.config = sync.OnceValue(func() *calls.Proxy {
		config := n.loadEnvoy(proxy, n.configs.messages.all(resources), e.rejections)
		config.ClusterDigest = clusterDigests(resources.CDS, resources.EDS)
		return config
	})
	n.configs.envoys[key] = e
	return e
}

func (n *Network) checkLater(proxy *mesh.Proxy, toCheck func(Risk) calls.Messages) func() []*Rejection {
	return sync.OnceValue(func() []*Rejection { return n.findRejections(proxy, toCheck) })
}

// EnvoyOf is like Envoy, for a proxy. A pod without a proxy has an empty configuration.
func (n *Network) EnvoyOf(proxy *mesh.Proxy, via calls.Via) *calls.Proxy {
	if proxy.IsPlain() {
		return calls.New(calls.Messages{})
	}
	return n.Envoy(n.PodOf(proxy), via)
}

// SetEnvoy replaces the outbound configuration of one proxy, for example with a config dump.
func (n *Network) SetEnvoy(proxy *mesh.Proxy, config *calls.Proxy) { n.PodOf(proxy).outbound = config }

// NewEnvoy loads messages that were predicted for a proxy. They can be a part of its configuration.
func (n *Network) NewEnvoy(proxy *mesh.Proxy, m calls.Messages) *calls.Proxy {
	return n.loadEnvoy(proxy, m, n.checkLater(proxy, func(Risk) calls.Messages { return m }))
}

func (n *Network) loadEnvoy(proxy *mesh.Proxy, m calls.Messages, rejections func() []*Rejection) *calls.Proxy {
	n.Analyzer.UseCredentials(n.credentials)
	config := n.Analyzer.Load(m)
	config.Version = EnvoyVersion(proxy)
	config.Deserted = func(cluster string) bool { return n.lacksEndpoints(proxy, cluster) }
	n.rejections.byConfig[config] = rejections
	return config
}

// EnvoyVersion returns the release of Envoy in a proxy: Istio 1.N includes Envoy 1.N+8.
func EnvoyVersion(proxy *mesh.Proxy) calls.Version { return EnvoyIn(proxy.Version) }

// EnvoyIn is like EnvoyVersion, for a version of Istio.
func EnvoyIn(istio mesh.Version) calls.Version {
	if istio.IsZero() {
		return 0
	}
	return calls.Version(istio.Minor + 8)
}

// lacksEndpoints reports whether a proxy does not receive a service's cluster, or the cluster is empty.
func (n *Network) lacksEndpoints(proxy *mesh.Proxy, cluster string) bool {
	name := envoy.ParseClusterName(cluster)
	if name.Host == "" { // added by an EnvoyFilter
		return false
	}
	svc := n.configs.builder(proxy.View).scoper.For(proxy).Service(name.Host)
	if svc == nil || svc.Port(name.Port) == nil {
		return true
	}
	if proxy.View.MayRunElsewhere(svc.Service) {
		return false
	}
	return svc.Kubernetes && svc.Resolution != mesh.Alias && len(proxy.View.EndpointsByPort(svc.Service, name.Port)) == 0
}

// GatewayRoutes returns the VirtualServices that are bound to a pod's Gateways. The pod can be nil.
func (n *Network) GatewayRoutes(pod *Pod) (routes []*mesh.VirtualService) {
	if !pod.IsGateway() {
		return nil
	}
	scoper := n.configs.builder(pod.Proxy().View).scoper
	merged := scoper.MergedGateway(pod.Proxy())
	if merged == nil {
		return nil
	}
	for _, name := range merged.Names {
		routes = append(routes, scoper.GatewayVirtualServices(pod.Namespace, name)...)
	}
	return routes
}
