package xds

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// replicaCache shares resources between the clusters that run the same workload. Only brief
// runs use it, because the shared resources name the Service of whichever cluster came first.
// Scopes are projected by namespace, so the cache covers one namespace at a time.
type replicaCache struct {
	namespace string
	inbound   map[replicaKey]*replicaInbound
	outbound  map[commonKey]*replicaOutbound
	zones     map[scope.Key]*zoneCache // by routingKey; all runs use it
}

type replicaKey struct {
	scope    scope.Key
	workload string
}

type replicaInbound struct {
	result.Resources
	listeners map[int][]*result.Resource // by the length of the cluster ID, which tracing tags contain
}

type replicaOutbound struct {
	clusters, endpoints *list
	local               []*result.Resource // the Envoy clusters of cluster-local and node-local services
}

// replicasOf returns the cache for a proxy's namespace.
func (b *Builder) replicasOf(p *mesh.Proxy) *replicaCache {
	if b.replicas.inbound == nil || b.replicas.namespace != p.Namespace {
		b.replicas = replicaCache{p.Namespace, map[replicaKey]*replicaInbound{}, map[commonKey]*replicaOutbound{}, map[scope.Key]*zoneCache{}}
	}
	return &b.replicas
}

// sharedClusters returns a scope's outbound clusters and endpoints. It reuses those of the same scope in another
// Kubernetes cluster, except for the endpoints of services that are local to a cluster or node.
func (b *Builder) sharedClusters(s *scope.Scope, p *mesh.Proxy) (clusters, endpoints *list) {
	build := func() (*list, *list) {
		clusters, endpoints := b.outboundClusters(s, p)
		return b.sharedListOf(s, clusters), b.sharedListOf(s, endpoints)
	}
	if !b.mayHaveReplicas(p) {
		return build()
	}
	cache, key := b.replicasOf(p).outbound, commonKey{key: s.Key.WithoutCluster(), shape: b.clusters.ShapeOf(p, nil)}
	known := cache[key]
	if known == nil {
		known = &replicaOutbound{}
		known.clusters, known.endpoints = build()
		local := map[string]bool{}
		for _, svc := range s.Services {
			if b.clusters.DependsOnCluster(svc.Service) {
				local[svc.Host] = true
			}
		}
		known.local = slices.DeleteFunc(slices.Clone(known.clusters.resources), func(r *result.Resource) bool { return !local[r.Service] })
		cache[key] = known
		return known.clusters, known.endpoints
	}
	if len(known.local) == 0 {
		return known.clusters, known.endpoints
	}
	own := b.clusters.LoadAssignments(s, p, known.local)
	if len(own) != len(known.local) { // a cluster without EDS contains its endpoints
		return build()
	}
	own = append(without(slices.Clone(known.endpoints.resources), own), own...)
	sortByName(own)
	return known.clusters, b.listOf(s, own)
}

// sharedInbound is like inbound, but reuses the resources of the same workload in another cluster.
func (b *Builder) sharedInbound(s *scope.Scope, p *mesh.Proxy, sh *shared) result.Resources {
	if !b.sharesAcrossClusters(p) {
		return b.inbound(s, p, sh)
	}
	cache := b.replicasOf(p).inbound
	anywhere := *p
	anywhere.Cluster, anywhere.Metadata.Raw = "", maps.Clone(p.Metadata.Raw)
	delete(anywhere.Metadata.Raw, "CLUSTER_ID")
	delete(anywhere.Metadata.Raw, "NETWORK")
	key := replicaKey{s.Key.WithoutLocation(), string(b.workloadKey(s, &anywhere))}
	known := cache[key]
	if known == nil {
		known = &replicaInbound{Resources: b.inbound(s, p, sh)}
		known.listeners = map[int][]*result.Resource{len(p.Cluster): known.LDS}
		cache[key] = known
	}
	own := known.Resources
	if own.LDS = known.listeners[len(p.Cluster)]; own.LDS == nil {
		own.LDS = b.listeners.Inbound(s, p)
		sortByName(own.LDS)
		known.listeners[len(p.Cluster)] = own.LDS
	}
	return own
}

// mayHaveReplicas reports whether a proxy can share resources with proxies of other clusters.
func (b *Builder) mayHaveReplicas(p *mesh.Proxy) bool {
	return b.run.Brief && b.run.View.Multicluster() && p.Kind == mesh.SidecarProxy && !p.AcceptsHBONE() && b.patcher.For(p) == nil
}

// sharesAcrossClusters reports whether a proxy's inbound resources are independent of its location.
// That requires its cluster's Services to match the merged ones, which the workload key identifies.
func (b *Builder) sharesAcrossClusters(p *mesh.Proxy) bool {
	view := b.run.View
	return b.mayHaveReplicas(p) && !slices.ContainsFunc(p.Targets, func(t mesh.ServiceTarget) bool {
		own, merged := t.Service, view.Services[t.Service.Index]
		return own.Resolution != merged.Resolution || own.TrafficDistribution != merged.TrafficDistribution ||
			!slices.Equal(own.Ports, merged.Ports) || !maps.Equal(own.Labels, merged.Labels)
	})
}
