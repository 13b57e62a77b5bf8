package lint

import (
	"fmt"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/sidecaronly"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// trafficPolicyWithoutWaypoint is the part of MA2030 for DestinationRules.
func (p *Pass) trafficPolicyWithoutWaypoint(view *mesh.View, rule *destinationRule) {
	if rule.MadeOf != nil || !p.onlyAmbient(rule.Namespace) || !sidecaronly.NeedsEnvoy(rule.Spec.GetTrafficPolicy()) {
		return
	}
	host := view.ResolveHost(rule.Spec.GetHost(), rule.Namespace)
	svc := dataplane.PreferredService(view.ServicesByHost(host), 0)
	if svc == nil || len(p.gatewaysTo(svc)) > 0 { // the rule is probably meant for those gateways
		return
	}
	if why := p.withoutWaypoint(view, svc); why != "" {
		p.Report(result.Finding{
			Object: rule.Ref(), Field: "spec.trafficPolicy", Cause: why,
			Message: "the traffic policy for " + host + " does not apply to clients in ambient mode",
		})
	}
}

// gatewaysTo returns the gateways that route to a service or one of its subsets.
func (p *Pass) gatewaysTo(svc *mesh.Service) (out []*result.Group) {
	for s, proxy := range p.scopes() {
		if proxy.Kind != mesh.RouterProxy {
			continue
		}
		for cluster := range p.leads(s) {
			if envoy.ParseClusterName(cluster).Host == svc.Host {
				out = append(out, p.groups[s.ID]...)
				break
			}
		}
	}
	return out
}

// reportSourceLabels is the part of MA2030 for route matches that istiod omits at a waypoint (WP-12).
func (p *Pass) reportSourceLabels(vs *mesh.VirtualService, host string) {
	for i, route := range vs.Spec.GetHttp() {
		if j := slices.IndexFunc(route.GetMatch(), func(m *networking.HTTPMatchRequest) bool { return len(m.GetSourceLabels()) > 0 }); j >= 0 {
			p.Report(result.Finding{
				Object: vs.Ref(), Field: fmt.Sprintf("spec.http[%d].match[%d].sourceLabels", i, j),
				Message: "a route for " + host + " does not apply to clients in ambient mode",
				Cause:   "Waypoints ignore route matches that use sourceLabels, because all clients share the waypoint. Match on a header instead.",
			})
		}
	}
}

// reportWaypointsHiddenFromGateways is the part of MA1052 for istio.io/ingress-use-waypoint (AMB-15).
func (p *Pass) reportWaypointsHiddenFromGateways(waypoint *mesh.Proxy, svc *mesh.Service) {
	b := waypoint.View.ServiceWaypoint(svc)
	if !b.Ingress {
		return
	}
	own := waypoint.View.WaypointService(b.Waypoint)
	for _, g := range p.gatewaysTo(svc) {
		if own != nil && p.Causes.Known(p.Proxy(g), own.Host) == nil {
			p.Report(result.Finding{
				Object: b.Waypoint.Ref(), Field: "metadata.annotations[networking.istio.io/exportTo]", Symptom: "503 UH",
				Message: "the waypoint is not visible to gateway " + p.nameOf(g),
				Cause: "The label istio.io/ingress-use-waypoint sends the gateway's requests through this waypoint, " +
					"but the waypoint's Service is not exported to namespace " + g.Namespace + ".",
			}, g)
		}
	}
}

// waypointsOf returns the waypoints through which ambient clients reach a backend.
func (p *Pass) waypointsOf(b *hboneBackend) []*result.Group {
	view, groups := b.pod.Proxy().View, p.ambient().waypoints
	out := []*result.Group{b.waypoint}
	if binding := view.ServiceWaypoint(b.service); b.waypoint != nil && binding.CanaryWeight > 0 {
		out = append(out, groups[binding.Canary])
	}
	if b.service.Kubernetes && b.service.Headless() {
		out = append(out, groups[view.WorkloadWaypoint(&b.pod.Meta).Waypoint])
	}
	return slices.DeleteFunc(out, func(g *result.Group) bool { return g == nil })
}
