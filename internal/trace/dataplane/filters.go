package dataplane

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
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

// EditedFilters returns the deciding filters that an earlier path has only with another configuration.
func (p *Path) EditedFilters(earlier *Path) []string {
	return slices.DeleteFunc(p.DecidingFilters(), func(name string) bool {
		before, after := earlier.filterConfigs(name), p.filterConfigs(name)
		if slices.EqualFunc(before, after, func(a, b *anypb.Any) bool { return proto.Equal(a, b) }) {
			return true
		}
		known := decodeAll(before)
		return len(known) == 0 || !slices.ContainsFunc(decodeAll(after), func(config proto.Message) bool {
			return !slices.ContainsFunc(known, func(old proto.Message) bool { return proto.Equal(old, config) })
		})
	})
}

// filterConfigs includes the settings of the route. It omits external authorization, whose requests are traced.
func (p *Path) filterConfigs(name string) (configs []*anypb.Any) {
	for step := range p.Proxies() {
		for _, s := range step.Envoy.Steps {
			if route, ok := s.Message.(interface{ GetTypedPerFilterConfig() map[string]*anypb.Any }); ok {
				configs = append(configs, route.GetTypedPerFilterConfig()[name])
			}
			filter, isFilter := s.Message.(interface{ GetTypedConfig() *anypb.Any })
			if isFilter && s.Name == name {
				configs = append(configs, filter.GetTypedConfig())
			}
		}
	}
	return slices.DeleteFunc(configs, func(c *anypb.Any) bool { return c == nil || strings.Contains(c.GetTypeUrl(), ".ext_authz.") })
}

func decodeAll(configs []*anypb.Any) (decoded []proto.Message) {
	for _, config := range configs {
		if m, _ := calls.DecodeExtension(config); m != nil { // an invalid one is reported as rejected
			decoded = append(decoded, m)
		}
	}
	return decoded
}
