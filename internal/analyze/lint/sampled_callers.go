package lint

import (
	"slices"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/authz"
)

// mostCallers is the number of arbitrary clients that are tried at a port.
const mostCallers = 100

// ruleInView is an authorization rule, for the sidecars or the waypoints of one revision.
type ruleInView struct {
	view       *mesh.View
	rule       *security.Rule
	atWaypoint bool
}

// sampleCallers returns the first clients of a list, and one client for each authorization rule of a server that names another.
// The list must be the same for all sidecars of a view, and for all its waypoints.
func sampleCallers[C any](p *Pass, server *mesh.Proxy, clients []C, identity func(C) string) []C {
	if len(clients) <= mostCallers {
		return clients
	}
	sample := slices.Clone(clients[:mostCallers])
	for _, policy := range server.View.Policies.AuthorizationPolicies {
		if !cause.Selects(policy, server) {
			continue
		}
		for _, rule := range policy.Spec.GetRules() {
			key := ruleInView{server.View, rule, server.Kind == mesh.WaypointProxy}
			first, isKnown := p.firstCaller[key]
			if !isKnown {
				first = slices.IndexFunc(clients, func(client C) bool {
					return authz.Parse(server.View.Config, identity(client)).FitsRule(rule, policy.Namespace)
				})
				p.firstCaller[key] = first
			}
			if first >= mostCallers {
				sample = append(sample, clients[first])
			}
		}
	}
	return sample
}

// proxiesByIdentity returns the first proxy of each identity in a view.
func (p *Pass) proxiesByIdentity(view *mesh.View) []*mesh.Proxy {
	if p.distinctProxies[view] == nil {
		seen := map[[2]string]bool{}
		for _, proxy := range view.Proxies {
			if account := [2]string{proxy.Namespace, proxy.ServiceAccount}; !seen[account] {
				seen[account] = true
				p.distinctProxies[view] = append(p.distinctProxies[view], proxy)
			}
		}
	}
	return p.distinctProxies[view]
}
