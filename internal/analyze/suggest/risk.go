package suggest

import (
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
)

// risks classifies the hosts that a proxy would no longer import by what happens to a request for them.
func (p *planner) risks(proxy *mesh.Proxy, m *model, config *result.Resources) []Risk {
	before, after := p.base.scopeOf(proxy), m.scopeOf(proxy)
	if p.sorted[before] == nil {
		p.sorted[before] = slices.DeleteFunc(slices.Clone(before.Services), func(svc *scope.Service) bool {
			return svc.Pulled || dependency.IsPlaceholder(svc.Service) || svc.Resolution == mesh.Alias
		})
		slices.SortFunc(p.sorted[before], func(a, b *scope.Service) int { return strings.Compare(a.Host, b.Host) })
	}
	hosts, captured := map[Outcome][]string{}, capturedPorts(proxy, config)
	for _, svc := range p.sorted[before] {
		if kept := after.Service(svc.Host); kept == nil || kept.Pulled {
			outcome := p.outcome(proxy, after, captured, svc)
			hosts[outcome] = append(hosts[outcome], svc.Host)
		}
	}
	var out []Risk
	for _, outcome := range Outcomes {
		if list := hosts[outcome]; len(list) > 0 {
			out = append(out, Risk{Outcome: outcome, Hosts: len(list), Example: list[0], Names: list})
		}
	}
	return out
}

func (p *planner) outcome(proxy *mesh.Proxy, s *scope.Scope, captured []int, svc *scope.Service) Outcome {
	switch {
	case slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool { return slices.Contains(captured, port.Number) }):
		return Misrouted
	case blocksUnknownHosts(s):
		return Blocked
	case !svc.Kubernetes && proxy.AnswersDNS() && len(svc.Entry.Spec.GetEndpoints())+len(svc.Selector) > 0:
		return Unresolved
	case s.OutboundPolicy.GetEgressProxy() != nil:
		return EgressProxy
	case p.requiresMTLS(s.View, svc.Service):
		return Reset
	}
	return Passthrough
}

// capturedPorts returns the ports on which every connection is sent to the endpoints of one service.
func capturedPorts(proxy *mesh.Proxy, config *result.Resources) (ports []int) {
	for _, listener := range config.LDS {
		address, number, _ := strings.Cut(listener.Name, "_")
		port, err := strconv.Atoi(number)
		if err == nil && slices.Contains(proxy.Wildcards(), address) && slices.ContainsFunc(listener.Parts, func(chain result.Part) bool {
			return (*chain.Match == "" || *chain.Match == "default") && slices.ContainsFunc(targetHosts(&chain), func(host string) bool {
				return !slices.ContainsFunc(proxy.View.ServicesByHost(host), (*mesh.Service).Headless)
			})
		}) {
			ports = append(ports, port)
		}
	}
	return ports
}

func (p *planner) requiresMTLS(view *mesh.View, svc *mesh.Service) bool {
	strict, ok := p.strict[svc]
	if !ok {
		strict = slices.ContainsFunc(view.Endpoints.Of(svc.Host, svc.Namespace), func(e mesh.Endpoint) bool {
			return (e.MTLS || e.HBONE) && view.MTLSMode(e.Namespace, e.Labels, e.Port) == mesh.MTLSStrict
		})
		p.strict[svc] = strict
	}
	return strict
}
