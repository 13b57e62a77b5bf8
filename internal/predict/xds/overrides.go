package xds

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// builtClusters are the outbound clusters and load assignments of a scope.
type builtClusters struct {
	clusters, endpoints []*result.Resource
	scope               *scope.Scope
	proxy               *mesh.Proxy
}

// outboundClusters starts from the last scope that differs only in its overrides, and rebuilds the hosts that either overrides.
func (b *Builder) outboundClusters(s *scope.Scope, p *mesh.Proxy) (clusters, endpoints []*result.Resource) {
	if b.listenersOnly {
		return nil, nil
	}
	if b.run.ExclusionsOnly {
		return b.clusters.Outbound(s, p), nil
	}
	key, alike := b.commonKeyOf(s, p)
	key.patches = nil // the shape has those that apply to clusters
	built := b.rebuildHosts(s, p, b.lastClusters[key])
	if built == nil {
		built = &builtClusters{clusters: b.clusters.Outbound(s, p), scope: s, proxy: p}
		built.endpoints = b.clusters.LoadAssignments(s, p, built.clusters)
		alike = alike && s.Kind == mesh.SidecarProxy && b.clusters.SeparateByHost(built.clusters)
	}
	if alike {
		b.lastClusters[key] = built
	}
	return built.clusters, built.endpoints
}

// rebuildHosts returns nil if all clusters have to be built.
func (b *Builder) rebuildHosts(s *scope.Scope, p *mesh.Proxy, last *builtClusters) *builtClusters {
	if last == nil {
		return nil
	}
	hosts := slices.Concat(last.scope.Overrides().Hosts, s.Overrides().Hosts)
	slices.Sort(hosts)
	hosts = slices.Compact(hosts)
	removed, added := b.clustersOfHosts(last.scope, last.proxy, hosts), b.clustersOfHosts(s, p, hosts)
	if !b.clusters.SeparateByHost(added) {
		return nil
	}
	return &builtClusters{
		scope: s, proxy: p, clusters: replaceByName(last.clusters, removed, added),
		endpoints: replaceByName(last.endpoints, removed, b.clusters.LoadAssignments(s, p, added)),
	}
}

func (b *Builder) clustersOfHosts(s *scope.Scope, p *mesh.Proxy, hosts []string) (clusters []*result.Resource) {
	for _, host := range hosts {
		if svc := s.Service(host); svc != nil {
			clusters = append(clusters, b.clusters.OfService(s, p, svc)...)
		}
	}
	sortByName(clusters)
	return clusters
}

// replaceByName returns a copy of a list with other resources in place of those with some names. All lists are sorted.
func replaceByName(list, removed, added []*result.Resource) []*result.Resource {
	byName := func(x, y *result.Resource) int { return strings.Compare(x.Name, y.Name) }
	var positions []int
	next := 0
	for _, r := range removed {
		offset, found := slices.BinarySearchFunc(list[next:], r, byName)
		if found {
			positions = append(positions, next+offset)
			next += offset + 1
		}
	}
	return xdslist.Splice(list, positions, added, byName)
}

// ClustersOfHosts returns the outbound clusters and load assignments that a proxy receives for some hosts. It returns false
// if other resources can also depend on the endpoints of those hosts.
func (b *Builder) ClustersOfHosts(p *mesh.Proxy, hosts []string) (clusters, endpoints []*result.Resource, isSeparate bool) {
	s := b.run.Scoper.For(p)
	hasPodListeners := func(svc *mesh.Service) bool { // HL-1
		return svc.Resolution == mesh.Passthrough && slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool { return !port.Protocol.IsHTTP() })
	}
	changesListeners := p.Kind == mesh.SidecarProxy && slices.ContainsFunc(hosts, func(host string) bool {
		return s.Service(host) != nil && slices.ContainsFunc(s.View.ServicesByHost(host), hasPodListeners)
	})
	isFiltered := len(s.Services) != len(s.Visible)
	if changesListeners || isFiltered || p.Kind == mesh.WaypointProxy {
		return nil, nil, false
	}
	clusters = b.clustersOfHosts(s, p, hosts)
	isSeparate = b.clusters.SeparateByHost(clusters) && b.clusters.SeparateByHost(b.clusters.Other(s, p))
	return clusters, b.clusters.LoadAssignments(s, p, clusters), isSeparate
}
