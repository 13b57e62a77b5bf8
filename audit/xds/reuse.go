package xds

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/xds/cluster"
	"github.com/mesh-audit/mesh-audit/audit/xds/run"
)

// MessagePool lets builders share equal messages, even if their meshes differ.
type MessagePool = run.MessagePool

// UsePool makes the builder share its retained messages through a pool. It requires DigestContents.
func (b *Builder) UsePool(pool *MessagePool) { b.run.Pool = pool }

// Finish shares a projection's listeners and routes through the pool. It returns a builder without
// the caches of b, for use as the argument of ShareWith, ReuseClusters and ReuseInbound.
func (b *Builder) Finish(p *Projection) *Builder {
	for _, s := range p.Scopes {
		b.run.Pool.InternComposite(s.Resources.LDS)
		b.run.Pool.InternComposite(s.Resources.RDS)
		for _, g := range s.Groups {
			b.run.Pool.InternComposite(g.Resources.LDS)
		}
	}
	finished := New(b.run.View, b.run.Scoper, b.run.Rec)
	finished.ShareWith(b)
	finished.ReuseInbound(b)
	if b.run.Digests { // only then can the audit have a change
		finished.clusters.KeepForReuse(b.clusters)
	}
	return finished
}

// ReuseClusters takes over the clusters and load assignments of all finished builders of a view with
// the same options, whose mesh differs only in its VirtualServices and AuthorizationPolicies.
func (b *Builder) ReuseClusters(others []*Builder) {
	builders := make([]*cluster.Builder, len(others))
	for i, other := range others {
		builders[i] = other.clusters
	}
	b.clusters.Reuse(builders)
}

// ReuseInbound takes over the inbound listeners of a finished builder with the same options, whose
// mesh differs only in its VirtualServices, DestinationRules, Sidecars and PeerAuthentications.
func (b *Builder) ReuseInbound(other *Builder) { b.listeners.ReuseInbound(other.listeners) }

// ReuseRoutes takes over the route configurations of sidecars from a projection with the same options, whose mesh
// differs only in its security policies.
func (b *Builder) ReuseRoutes(earlier *Projection) {
	if b.earlierRoutes == nil {
		b.earlierRoutes = map[string][]*result.Resource{}
	}
	for _, s := range earlier.Scopes {
		b.earlierRoutes[proxyID(s.Groups[0].Members[0])] = s.Resources.RDS
	}
}
