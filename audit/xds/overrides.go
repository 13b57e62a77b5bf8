package xds

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
)

// builtClusters are the outbound clusters and load assignments of a scope.
type builtClusters struct {
	clusters, endpoints []*result.Resource
	overridden          []string // see scope.Overrides
}

// outboundClusters starts from the last scope that differs only in its DestinationRules, and rebuilds the hosts whose rules differ.
func (b *Builder) outboundClusters(s *scope.Scope, p *mesh.Proxy) (clusters, endpoints []*result.Resource) {
	if b.run.ExclusionsOnly {
		return b.clusters.Outbound(s, p), nil
	}
	key, alike := b.commonKeyOf(s, p)
	key.patches = nil // the shape has those that apply to clusters
	built := b.rebuildHosts(s, p, b.lastClusters[key])
	if built == nil {
		built = &builtClusters{clusters: b.clusters.Outbound(s, p), overridden: s.Overrides().Hosts}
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
	hosts := map[string]bool{}
	var clusters []*result.Resource
	for _, host := range slices.Concat(last.overridden, s.Overrides().Hosts) {
		if !hosts[host] {
			hosts[host] = true
			clusters = append(clusters, b.clusters.OfService(s, p, s.Service(host))...)
		}
	}
	if !b.clusters.SeparateByHost(clusters) {
		return nil
	}
	sortByName(clusters)
	return &builtClusters{
		clusters:   replaceHosts(last.clusters, hosts, clusters),
		endpoints:  replaceHosts(last.endpoints, hosts, b.clusters.LoadAssignments(s, p, clusters)),
		overridden: s.Overrides().Hosts,
	}
}

// replaceHosts merges two sorted lists, without the old resources of some hosts.
func replaceHosts(old []*result.Resource, hosts map[string]bool, rebuilt []*result.Resource) []*result.Resource {
	out := make([]*result.Resource, 0, len(old)+len(rebuilt))
	for _, r := range old {
		for len(rebuilt) > 0 && rebuilt[0].Name < r.Name {
			out = append(out, rebuilt[0])
			rebuilt = rebuilt[1:]
		}
		if !hosts[r.Service] {
			out = append(out, r)
		}
	}
	return append(out, rebuilt...)
}
