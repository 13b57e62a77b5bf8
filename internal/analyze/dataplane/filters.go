package dataplane

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/calls"
)

// harmlessFilters returns the filters on a path that cannot deny or reroute the request.
// A filter that changes a request header is harmless only if neither its proxy nor a later one can read that header.
func (n *Network) harmlessFilters(steps []*Step) (list []calls.HarmlessFilter) {
	for i, step := range steps {
		if step.Envoy == nil {
			continue
		}
		for _, filter := range step.Envoy.Effects.Harmless {
			if len(filter.Headers) == 0 || !slices.ContainsFunc(steps[i:], func(later *Step) bool { return n.mayRead(later, filter.Headers) }) {
				list = append(list, filter)
			}
		}
	}
	return list
}

func (n *Network) mayRead(step *Step, headers []string) bool {
	if step.Envoy == nil {
		return false
	}
	rules, ok := n.Analyzer.Rules(&step.Flow.Call, step.Envoy)
	return len(step.Envoy.Perhaps) > len(step.Envoy.Effects.Harmless) || ok && slices.ContainsFunc(headers, rules.TestsHeader)
}

// DecidingFilters returns the filters that are not simulated, and that may deny or reroute the request.
func (p *Path) DecidingFilters() (names []string) {
	for step := range p.Proxies() {
		names = append(names, step.Envoy.Perhaps...)
	}
	for _, filter := range p.Harmless {
		if i := slices.Index(names, filter.Name); i >= 0 { // several filters can have one name
			names = slices.Delete(names, i, i+1)
		}
	}
	return names
}
