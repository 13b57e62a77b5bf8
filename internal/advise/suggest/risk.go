package suggest

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// riskAssessor predicts what would happen to requests for the hosts that a Sidecar omits.
type riskAssessor struct {
	*baseline
	listsNames bool // see Risk.Names
	exposures  map[exposureKey]exposure
	strict     map[*mesh.Service]bool // cache of requiresMTLS
}

func newRiskAssessor(b *baseline, listsNames bool) *riskAssessor {
	return &riskAssessor{baseline: b, listsNames: listsNames, exposures: map[exposureKey]exposure{}, strict: map[*mesh.Service]bool{}}
}

// exposure lists the sorted hosts of a scope by what would happen to a request if a Sidecar omitted them. Most drafts share one.
type exposure map[Outcome][]string

// exposureKey has everything that outcome reads.
type exposureKey struct {
	services                       xdslist.Key[*scope.Service]
	captured                       string
	blocks, answersDNS, usesEgress bool
}

func (ra *riskAssessor) exposureOf(proxy *mesh.Proxy, before, after *scope.Scope, captured []int) exposure {
	key := exposureKey{
		xdslist.KeyOf(before.Services), fmt.Sprint(captured),
		blocksUnknownHosts(after), proxy.AnswersDNS(), after.OutboundPolicy.GetEgressProxy() != nil,
	}
	if known := ra.exposures[key]; known != nil {
		return known
	}
	classify := func(services []*scope.Service) exposure { return ra.classify(services, proxy, after, captured) }
	if o := overlayOf(before); o.shared == before {
		ra.exposures[key] = classify(before.Services)
	} else {
		ra.exposures[key] = ra.exposureOf(proxy, o.shared, after, captured).with(classify(o.removed), classify(o.added))
	}
	return ra.exposures[key]
}

// with returns a copy that shares the unchanged lists.
func (e exposure) with(removed, added exposure) exposure {
	out := maps.Clone(e)
	for _, outcome := range Outcomes {
		var positions []int
		for _, host := range removed[outcome] {
			i, _ := slices.BinarySearch(e[outcome], host)
			positions = append(positions, i)
		}
		if len(positions)+len(added[outcome]) > 0 {
			out[outcome] = xdslist.Splice(e[outcome], positions, added[outcome], strings.Compare)
		}
	}
	return out
}

func (ra *riskAssessor) classify(services []*scope.Service, proxy *mesh.Proxy, after *scope.Scope, captured []int) exposure {
	hosts := exposure{}
	for _, svc := range services {
		if !svc.Pulled && !dependency.IsPlaceholder(svc.Service) && svc.Resolution != mesh.Alias {
			outcome := ra.outcome(proxy, after, captured, svc)
			hosts[outcome] = append(hosts[outcome], svc.Host)
		}
	}
	for _, list := range hosts {
		slices.Sort(list)
	}
	return hosts
}

// assess classifies the hosts that a proxy would no longer import by what happens to a request for them.
func (ra *riskAssessor) assess(proxy *mesh.Proxy, m *model, config *result.Resources) (out []Risk) {
	after := m.scopeOf(proxy)
	hosts := ra.exposureOf(proxy, ra.base.scopeOf(proxy), after, capturedPorts(proxy, config))
	for _, outcome := range Outcomes {
		risk := Risk{Outcome: outcome, exposed: hosts[outcome], kept: map[string]bool{}}
		for _, svc := range after.Services {
			if _, found := slices.BinarySearch(risk.exposed, svc.Host); found && !svc.Pulled {
				risk.kept[svc.Host] = true
			}
		}
		risk.Hosts = len(risk.exposed) - len(risk.kept)
		if risk.Hosts == 0 {
			continue
		}
		risk.Example = risk.exposed[slices.IndexFunc(risk.exposed, func(host string) bool { return !risk.kept[host] })]
		if ra.listsNames {
			risk.Names = slices.DeleteFunc(slices.Clone(risk.exposed), func(host string) bool { return risk.kept[host] })
		}
		out = append(out, risk)
	}
	return out
}

// OmittedHosts returns the sorted hosts that any proposal omits, and to which a request would then have an outcome.
func (r *Report) OmittedHosts(outcome Outcome) []string {
	omitted := map[string]bool{}
	keptByAll := map[*string][]string{} // by the list of exposed hosts
	for i := range r.Proposals {
		for _, risk := range r.Proposals[i].Risks {
			if risk.Outcome != outcome {
				continue
			}
			open, seen := keptByAll[&risk.exposed[0]]
			if !seen {
				open = risk.exposed
			}
			var kept []string
			for _, host := range open {
				if risk.kept[host] {
					kept = append(kept, host)
				} else {
					omitted[host] = true
				}
			}
			keptByAll[&risk.exposed[0]] = kept
		}
	}
	return sortedKeys(omitted)
}

func (ra *riskAssessor) outcome(proxy *mesh.Proxy, s *scope.Scope, captured []int, svc *scope.Service) Outcome {
	switch {
	case slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool { return slices.Contains(captured, port.Number) }):
		return Misrouted
	case blocksUnknownHosts(s):
		return Blocked
	case !svc.Kubernetes && proxy.AnswersDNS() && len(svc.Entry.Spec.GetEndpoints())+len(svc.Selector) > 0:
		return Unresolved
	case s.OutboundPolicy.GetEgressProxy() != nil:
		return EgressProxy
	case ra.requiresMTLS(s.View, svc.Service):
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

func (ra *riskAssessor) requiresMTLS(view *mesh.View, svc *mesh.Service) bool {
	strict, ok := ra.strict[svc]
	if !ok {
		strict = slices.ContainsFunc(view.Endpoints.Of(svc.Host, svc.Namespace), func(e mesh.Endpoint) bool {
			return (e.MTLS || e.HBONE) && view.MTLSMode(e.Namespace, e.Labels, e.Port) == mesh.MTLSStrict
		})
		ra.strict[svc] = strict
	}
	return strict
}
