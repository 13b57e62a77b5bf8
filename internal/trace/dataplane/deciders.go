package dataplane

import (
	"cmp"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// DenyingRule returns the DENY rule that rejected a request. It returns "" if no ALLOW rule matched.
func (p *Path) DenyingRule() string {
	if a := p.Last().Authorization; a != nil && a.Policy != nil && !a.RequiresMTLS() {
		return a.Policy.ResourceName()
	}
	if last := p.Last(); p.Outcome.Reason == DeniedByPolicy && last.Envoy != nil {
		return last.Envoy.Steps[len(last.Envoy.Steps)-1].Rule
	}
	return ""
}

// RoutePath returns the path or prefix of the first HTTP route that a proxy selected. It is empty for a regular expression.
func (p *Path) RoutePath() string {
	for step := range p.Proxies() {
		if selected := step.Envoy.At(calls.Route); selected != nil {
			route, _ := selected.Message.(*routev3.Route)
			match := route.GetMatch()
			return cmp.Or(match.GetPrefix(), match.GetPath(), match.GetPathSeparatedPrefix())
		}
	}
	return ""
}

// UsesRouteOf reports whether a proxy selected an HTTP route of a VirtualService. istiod names the resource in the route's metadata.
func (p *Path) UsesRouteOf(vs *mesh.VirtualService) bool {
	for step := range p.Proxies() {
		selected := step.Envoy.At(calls.Route)
		if selected == nil {
			continue
		}
		route, _ := selected.Message.(*routev3.Route)
		config := route.GetMetadata().GetFilterMetadata()["istio"].GetFields()["config"].GetStringValue()
		if strings.HasSuffix(config, "/"+vs.Namespace+"/virtual-service/"+vs.Name) {
			return true
		}
	}
	return false
}
