package xds

import "github.com/mesh-audit/mesh-audit/audit/xds/run"

// MessagePool lets builders share equal messages, even if their meshes differ.
type MessagePool = run.MessagePool

// UsePool makes the builder share its retained messages through a pool. It requires DigestContents.
func (b *Builder) UsePool(pool *MessagePool) { b.run.Pool = pool }

// Finish shares a projection's listeners and routes through the pool. It returns a builder without
// the caches of b, for use as the argument of ShareWith and ReuseInbound.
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
	return finished
}

// ReuseInbound makes the builder share its inbound listeners with another one with the same options, whose
// mesh differs at most in its routes, DestinationRules, Sidecars and PeerAuthentications.
func (b *Builder) ReuseInbound(other *Builder) { b.listeners.ReuseInbound(other.listeners) }
