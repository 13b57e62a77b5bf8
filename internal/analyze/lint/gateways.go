package lint

import (
	"iter"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// gateways are the groups of routers, each with its first proxy.
func (p *Pass) gateways() iter.Seq2[*result.Group, *mesh.Proxy] {
	return func(yield func(*result.Group, *mesh.Proxy) bool) {
		for _, g := range p.gatewayGroups {
			if !yield(g, p.Proxy(g)) {
				return
			}
		}
	}
}

// sidecars are the groups of sidecars, each with its first proxy.
func (p *Pass) sidecars() iter.Seq2[*result.Group, *mesh.Proxy] { return p.ofKind(result.Sidecar) }

func (p *Pass) ofKind(kinds ...string) iter.Seq2[*result.Group, *mesh.Proxy] {
	return func(yield func(*result.Group, *mesh.Proxy) bool) {
		for i := range p.Audit.Groups {
			if g := &p.Audit.Groups[i]; slices.Contains(kinds, g.Kind) && !yield(g, p.Proxy(g)) {
				return
			}
		}
	}
}

// scopes are those of the audit's Envoy proxies, each with its first proxy.
func (p *Pass) scopes() iter.Seq2[*result.Scope, *mesh.Proxy] {
	return func(yield func(*result.Scope, *mesh.Proxy) bool) {
		for i := range p.Audit.Scopes {
			if s := &p.Audit.Scopes[i]; p.groups[s.ID][0].Kind != result.Ztunnel && !yield(s, p.Proxy(p.groups[s.ID][0])) {
				return
			}
		}
	}
}

// callers are the groups of each scope, by what reaches their proxies: the annotations of pods keep
// some calls from them.
func (p *Pass) callers() iter.Seq2[*result.Scope, []*result.Group] {
	return func(yield func(*result.Scope, []*result.Group) bool) {
		for s := range p.scopes() {
			rest := p.groups[s.ID]
			for len(rest) > 0 {
				others := slices.IndexFunc(rest, func(g *result.Group) bool { return p.redirected(g) != p.redirected(rest[0]) })
				if others < 0 {
					others = len(rest)
				}
				if !yield(s, rest[:others]) {
					return
				}
				rest = rest[others:]
			}
		}
	}
}

// redirected is equal for groups of which the same calls come to the proxies; empty: all do.
func (p *Pass) redirected(g *result.Group) string {
	outbound, _ := follow.Redirection(p.Proxy(g))
	return outbound
}

// scoper answers what proxies see of a view, without making what they are sent.
func (p *Pass) scoper(view *mesh.View) *scope.Scoper { return p.Ways.Sender(view).Scoper() }

// merged are the Gateway servers that a router serves.
func (p *Pass) merged(proxy *mesh.Proxy) *scope.MergedGateway {
	return p.scoper(proxy.View).MergedGateway(proxy)
}

// calling are the groups whose proxies have a cluster, and lead calls to it.
func (p *Pass) calling(cluster string) (out []*result.Group) {
	for s := range p.scopes() {
		if named(s.Resources.CDS, cluster) != nil && p.leadsTo(s, cluster) || waypointCluster(s, cluster) != "" {
			out = append(out, p.groups[s.ID]...)
		}
	}
	return out
}
