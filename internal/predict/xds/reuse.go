package xds

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// MessagePool lets builders share equal messages, even if their meshes differ.
type MessagePool = run.MessagePool

// UsePool makes the builder share its retained messages through a pool. It requires DigestContents.
func (b *Builder) UsePool(pool *MessagePool) { b.run.Pool = pool }

// Finish shares a projection's listeners and routes through the pool. It returns a builder without
// the caches of b, for use as the argument of ShareWith and ReuseInbound.
func (b *Builder) Finish(p *Projection) *Builder {
	if b.run.Pool != nil {
		b.internComposites(p)
	}
	finished := New(b.run.View, b.run.Scoper, b.run.Rec)
	finished.ShareWith(b)
	finished.ReuseInbound(b)
	return finished
}

// internComposites reads each listener and each route message once, however many scopes have it.
func (b *Builder) internComposites(p *Projection) {
	lists := map[xdslist.Key[*result.Resource]]bool{}
	var listeners xdslist.Seen[*result.Resource]
	interned := map[any]any{}
	for _, s := range p.Scopes {
		list := s.NewResources().LDS
		if key := xdslist.KeyOf(list); !lists[key] {
			lists[key] = true
			b.run.Pool.InternComposite(listeners.Add(list))
		}
		for i, r := range s.Resources.RDS {
			built := r.Message
			if interned[built] == nil {
				b.run.Pool.InternComposite(s.Resources.RDS[i : i+1])
				interned[built] = r.Message
			}
			r.Message = interned[built]
		}
		for _, g := range s.Groups {
			b.run.Pool.InternComposite(g.Resources.LDS)
		}
	}
}

// ReuseInbound makes the builder share its listeners with another one with the same options, whose
// mesh differs at most in its routes, DestinationRules, Sidecars, Service exports and PeerAuthentications.
func (b *Builder) ReuseInbound(other *Builder) { b.listeners.ReuseInbound(other.listeners) }
