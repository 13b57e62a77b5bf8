package suggest

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
)

// model predicts scopes and xDS digests for one variant of the mesh.
type model struct {
	revisions map[string]*revisionModel
	predicted map[*mesh.Proxy]proxyConfig
	// rebuilt maps proxies of the current mesh to this variant's, if it does not share them.
	rebuilt map[*mesh.Proxy]*mesh.Proxy
}

type revisionModel struct {
	scoper  *scope.Scoper
	builder *xds.Builder
}

func (b *baseline) newModel(m *mesh.Mesh) *model {
	out := &model{revisions: map[string]*revisionModel{}, predicted: map[*mesh.Proxy]proxyConfig{}}
	for _, view := range b.viewsIn(m) {
		rec := scope.NewRecorder()
		r := &revisionModel{scoper: scope.NewScoper(view, rec)}
		r.scoper.OmitEgressReasons() // nothing reads them
		r.builder = xds.New(view, r.scoper, rec)
		r.builder.DigestContents()
		out.revisions[view.Revision] = r
	}
	return out
}

// newAuditedModel reuses the xDS of a mesh that has the same pods as the current one. The audit needs Parts and Digests.
func (b *baseline) newAuditedModel(c *audit.Computation) *model {
	out, groups, scopes := b.newModel(c.Mesh()), sizesOf(c.Audit).groups, map[string]*result.Resources{}
	for i := range c.Audit.Scopes {
		scopes[c.Audit.Scopes[i].ID] = &c.Audit.Scopes[i].Resources
	}
	out.rebuilt = map[*mesh.Proxy]*mesh.Proxy{}
	for i, view := range b.current.Mesh().Views {
		for j, proxy := range view.Proxies {
			own, g := c.Mesh().Views[i].Proxies[j], groups[c.Audit.Find(proxy.Namespace, proxy.QualifiedName()).Group]
			out.rebuilt[proxy], out.predicted[own] = own, proxyConfig{scopes[g.Scope], &g.Resources}
		}
	}
	return out
}

func (m *model) own(proxy *mesh.Proxy) *mesh.Proxy {
	if own := m.rebuilt[proxy]; own != nil {
		return own
	}
	return proxy
}

func (m *model) scopeOf(proxy *mesh.Proxy) *scope.Scope {
	return m.revisions[proxy.View.Revision].scoper.For(m.own(proxy))
}

// proxyConfig is a proxy's xDS. Proxies with the same scope share the outbound pointer.
type proxyConfig struct{ outbound, inbound *result.Resources }

// configs predicts the xDS of the proxies, in their order. Each call builds the scopes of its new proxies once.
func (m *model) configs(proxies []*mesh.Proxy) []proxyConfig {
	byRevision := map[string][]*mesh.Proxy{}
	for _, proxy := range proxies {
		if own := m.own(proxy); m.predicted[own].outbound == nil {
			byRevision[own.View.Revision] = append(byRevision[own.View.Revision], own)
		}
	}
	for revision, list := range byRevision {
		for _, s := range m.revisions[revision].builder.Project(list, func(int) {}).Scopes {
			for _, g := range s.Groups {
				for _, member := range g.Members {
					m.predicted[member] = proxyConfig{&s.Resources, &g.Resources}
				}
			}
		}
	}
	out := make([]proxyConfig, len(proxies))
	for i, proxy := range proxies {
		out[i] = m.predicted[m.own(proxy)]
	}
	return out
}
