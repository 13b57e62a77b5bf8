package explain

import (
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// withoutWaypoint explains why a request to a service does not pass a waypoint, and lists what therefore does not apply.
func (x *explainer) withoutWaypoint(svc *mesh.Service, ambientClient bool) []result.Cause {
	view := x.caller.View
	binding := view.ServiceWaypoint(svc)
	out := cause.WaypointProblems(&binding, svc.Namespace)
	if w := binding.Waypoint; w != nil {
		c, name := result.Cause{Object: svc.Ref}, "waypoint "+w.Namespace+"/"+w.Name
		switch {
		case x.caller.Kind == mesh.RouterProxy && binding.Ingress:
			return nil
		case x.caller.Kind == mesh.RouterProxy:
			c.Field, c.Word = "metadata.labels", cause.WaypointBypassed
			c.Text = "gateways bypass " + name + " unless the service has the label istio.io/ingress-use-waypoint"
		case ambientClient:
			c.Text = "the request bypasses " + name + " because the host does not resolve to a virtual IP of the service"
		default:
			c.Text = "the request bypasses " + name + " because the client is not in ambient mode"
		}
		out = append(out, c)
	}
	for _, policy := range view.Policies.AuthorizationPolicies {
		if cause.TargetsService(policy, svc) {
			text := "this policy is not enforced, because the request does not pass through a waypoint"
			out = append(out, result.Cause{Object: policy.Ref(), Field: "spec.targetRefs", Word: result.CausePolicyBypassed, Text: text})
		}
	}
	for _, vs := range meshRoutes(view, svc.Host) {
		if ambientClient {
			out = append(out, result.Cause{Object: vs.Ref(), Text: "these routes do not apply, because routing in ambient mode requires a waypoint"})
		}
	}
	return out
}

// waypointBindings returns the label that binds each of a waypoint's services to it.
func waypointBindings(waypoint *mesh.Proxy) (out []result.Cause) {
	for _, svc := range waypoint.WaypointServices() {
		out = append(out, result.Cause{
			Object: waypoint.View.ServiceWaypoint(svc).DeclaredBy.Ref(), Field: "metadata.labels",
			Text: "the label istio.io/use-waypoint sends the traffic of " + svc.Host + " through this waypoint",
		})
	}
	return out
}

// routesIgnoredByWaypoint returns the routes for the requested host that the waypoint in a path does not receive (WP-12).
func (x *explainer) routesIgnoredByWaypoint(e *follow.End) (out []result.Cause) {
	for i := range e.Rounds {
		waypoint := e.Rounds[i].Proxy
		if waypoint.Kind != mesh.WaypointProxy || !x.causes.Scope(waypoint).IsWaypointFor(x.host) {
			continue
		}
		for _, vs := range meshRoutes(waypoint.View, x.host) {
			if !slices.Contains(x.causes.Scope(waypoint).WaypointRoutes(x.host), vs) {
				out = append(out, result.Cause{Object: vs.Ref(), Text: "these routes do not apply, because waypoint " + nameOf(waypoint) +
					" ignores them. A route must be defined in the namespace of the waypoint or of the service. It must also be exported to the " +
					"waypoint's namespace"})
			}
		}
	}
	return out
}

// meshRoutes returns the VirtualServices for requests to a host from inside the mesh.
func meshRoutes(view *mesh.View, host string) (out []*mesh.VirtualService) {
	for _, vs := range view.VirtualServices {
		forMesh := len(vs.Spec.GetGateways()) == 0 || slices.Contains(vs.Spec.GetGateways(), "mesh")
		if forMesh && slices.Contains(vs.Spec.GetHosts(), host) {
			out = append(out, vs)
		}
	}
	return out
}

// waypointRoutes returns the VirtualServices behind the filter chain that a waypoint selected. It returns nil for other proxies.
func (x *explainer) waypointRoutes(r *follow.Round) []*mesh.VirtualService {
	chain := r.Branch.At(calls.Chain)
	if chain == nil || r.Proxy.Kind != mesh.WaypointProxy {
		return nil
	}
	return x.causes.Scope(r.Proxy).WaypointRoutes(envoy.ParseClusterName(chain.Name).Host)
}

// waypointRouteObject returns the Gateway API rule behind a waypoint's route, or zero. istiod merges all rules for a
// service into one VirtualService, so only the route's name identifies the rule.
func (x *explainer) waypointRouteObject(r *follow.Round, name string) (object result.Ref, field string) {
	for _, vs := range x.waypointRoutes(r) {
		i := slices.IndexFunc(vs.Spec.GetHttp(), func(route *networking.HTTPRoute) bool { return route.GetName() == name })
		if i >= 0 && vs.MadeOf != nil {
			return vs.Route("http", i, "")
		}
	}
	return object, ""
}
