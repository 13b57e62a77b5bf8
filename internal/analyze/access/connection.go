package access

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// TLS modes, as in a DestinationRule.
const (
	plaintext  = "DISABLE"
	meshMutual = "ISTIO_MUTUAL"
)

// describeConnection sets how the requests of a group arrive. If their paths differ, it shows the least protected one.
func (e *entry) describeConnection(g *reach.Group, arrives func(*dataplane.Path) bool) {
	var example *dataplane.Path
	for _, t := range g.Traces {
		for i := range t.Paths[0] {
			p := &t.Paths[0][i]
			if !arrives(p) {
				continue
			}
			for _, step := range p.Steps {
				e.Policies = append(e.Policies, reach.MatchedPolicies(step)...)
			}
			if p.Outcome.Failed() {
				continue
			}
			if example = cmp.Or(example, p); p.Last().Envoy != nil && p.Last().Envoy.Upstream == nil { // a proxy responds itself
				continue
			}
			e.WithoutPolicy = e.WithoutPolicy || !slices.ContainsFunc(p.Steps, isAuthorized)
			if tls := lastTLS(p); e.TLS == nil || tls.Mode == plaintext && e.TLS.Mode != plaintext {
				e.TLS, example = &tls, p
			}
		}
	}
	if e.Policies = distinctRefs(e.Policies); example != nil {
		e.Path = reach.Steps(example)
	}
}

// lastTLS returns the mode of the last connection between pods.
func lastTLS(p *dataplane.Path) result.TLS {
	f := p.Steps[0].Flow
	for _, step := range p.Steps {
		if step.Flow.Via != calls.Outbound && !step.Flow.Proxied {
			f = step.Flow
		}
	}
	switch {
	case f.Tunnel != nil, len(f.TLS) > 0 && strings.HasPrefix(f.TLS[0].Identity, "spiffe://") && !f.Request.Certificate:
		return result.TLS{Mode: meshMutual}
	case f.Origin != nil && f.Endpoint != nil && f.Endpoint.TLS != nil:
		return result.TLS{Mode: f.Origin.Envoy.Upstream.Origination(*f.Endpoint).Mode}
	}
	return result.TLS{Mode: plaintext, Application: len(f.TLS) > 0}
}

// noteUnevaluatedPolicy makes the access unknown if a virtual machine's AuthorizationPolicy decides it.
func (e *entry) noteUnevaluatedPolicy(network *dataplane.Network, g *reach.Group, arrives func(*dataplane.Path) bool) {
	for _, t := range g.Traces {
		for i := range t.Paths[0] {
			p := &t.Paths[0][i]
			if policy := network.UnevaluatedPolicy(p); policy != nil && arrives(p) {
				e.Access = result.AccessUnknown
				e.DependsOn = cmp.Or(e.DependsOn, policy.Question())
				e.WithoutPolicy = false
				e.Policies = distinctRefs(append(e.Policies, policy.Policy))
				return
			}
		}
	}
}

// isAuthorized reports whether an AuthorizationPolicy is evaluated in a step.
func isAuthorized(step *dataplane.Step) bool {
	if step.Authorization != nil {
		return slices.ContainsFunc(step.Authorization.Policies, func(p *wds.Authorization) bool {
			return p.Source != nil && p.Source.Kind == "AuthorizationPolicy" && !p.DryRun
		})
	}
	return step.Envoy != nil && slices.ContainsFunc(step.Envoy.Steps, func(s calls.Step) bool { return s.Allowed }) ||
		step.Envoy != nil && len(step.Envoy.Effects.Checks) > 0
}

// policySources maps the name of each AuthorizationPolicy to a reference with its file and line.
func policySources(m *mesh.Mesh) map[result.Ref]result.Ref {
	sources := map[result.Ref]result.Ref{}
	for _, view := range m.Views {
		for _, policy := range view.Policies.AuthorizationPolicies {
			ref := policy.Ref()
			sources[result.Ref{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}] = ref
		}
	}
	return sources
}

func distinctRefs(refs []result.Ref) []result.Ref {
	slices.SortFunc(refs, func(a, b result.Ref) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return slices.Compact(refs)
}
