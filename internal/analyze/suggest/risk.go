package suggest

import (
	"slices"
	"strconv"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
)

// risks classifies the hosts that a proxy would no longer import by what happens to a request for them.
func (p *planner) risks(proxy *mesh.Proxy, m *model, config *result.Resources) []Risk {
	after := m.scopeOf(proxy)
	hosts := map[Outcome][]string{}
	for _, svc := range p.base.scopeOf(proxy).Services {
		if kept := after.Service(svc.Host); !svc.Pulled && !isPlaceholder(svc.Service) && svc.Resolution != mesh.Alias &&
			(kept == nil || kept.Pulled) {
			outcome := p.outcome(proxy, after, config, svc)
			hosts[outcome] = append(hosts[outcome], svc.Host)
		}
	}
	var out []Risk
	for _, outcome := range Outcomes {
		if list := hosts[outcome]; len(list) > 0 {
			slices.Sort(list)
			out = append(out, Risk{Outcome: outcome, Hosts: len(list), Example: list[0], Names: list})
		}
	}
	return out
}

func (p *planner) outcome(proxy *mesh.Proxy, s *scope.Scope, config *result.Resources, svc *scope.Service) Outcome {
	switch {
	case slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool { return capturesPort(proxy, config, port.Number) }):
		return Misrouted
	case s.OutboundPolicy != nil && s.OutboundPolicy.GetMode() == networking.OutboundTrafficPolicy_REGISTRY_ONLY:
		return Blocked
	case !svc.Kubernetes && proxy.AnswersDNS() && len(svc.Entry.Spec.GetEndpoints())+len(svc.Selector) > 0:
		return Unresolved
	case s.OutboundPolicy.GetEgressProxy() != nil:
		return EgressProxy
	case p.index(s.View).requiresMTLS(svc.Service):
		return Reset
	}
	return Passthrough
}

// capturesPort reports whether every connection to a port is sent to the endpoints of one service.
func capturesPort(proxy *mesh.Proxy, config *result.Resources, port int) bool {
	for _, address := range proxy.Wildcards() {
		listener := find(config.LDS, address+"_"+strconv.Itoa(port))
		if listener != nil && slices.ContainsFunc(listener.Parts, func(chain result.Part) bool {
			return (*chain.Match == "" || *chain.Match == "default") && slices.ContainsFunc(targetHosts(&chain), func(host string) bool {
				return !slices.ContainsFunc(proxy.View.ServicesByHost(host), (*mesh.Service).Headless)
			})
		}) {
			return true
		}
	}
	return false
}

func (x *hostIndex) requiresMTLS(svc *mesh.Service) bool {
	strict, ok := x.strict[svc]
	if !ok {
		strict = slices.ContainsFunc(x.view.Endpoints.Of(svc.Host, svc.Namespace), func(e mesh.Endpoint) bool {
			return (e.MTLS || e.HBONE) && x.view.MTLSMode(e.Namespace, e.Labels, e.Port) == mesh.MTLSStrict
		})
		x.strict[svc] = strict
	}
	return strict
}

// isPlaceholder reports a ServiceEntry that represents a provider whose host is unknown.
func isPlaceholder(svc *mesh.Service) bool { return svc.Entry != nil && svc.Entry.Placeholder() }
