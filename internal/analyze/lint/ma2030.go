package lint

import (
	"cmp"
	"fmt"
	"slices"

	"istio.io/api/type/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/sidecaronly"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

var needsWaypoint = &Rule{
	ID: "MA2030", Name: "needs-waypoint", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Namespace", "Service", "ServiceEntry", "Pod", snapshot.GatewayKind},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			if view.Ambient == nil {
				continue
			}
			for _, vs := range view.VirtualServices {
				p.routesWithoutWaypoint(view, vs)
			}
			for _, rule := range view.DestinationRules {
				p.trafficPolicyWithoutWaypoint(view, rule)
			}
			for _, s := range view.Sidecars {
				if p.onlyAmbient(s.Namespace) && s.Namespace != view.RootNamespace {
					p.Report(result.Finding{
						Object: s.Ref(), Message: "Sidecar has no effect in ambient mode",
						Cause: "The workloads in namespace " + s.Namespace + " have no sidecars. ztunnel ignores egress hosts and outboundTrafficPolicy.",
					})
				}
			}
			p.policiesWithoutWaypoint(view)
		}
		p.reportSidecarLosses()
	},
}

// onlyAmbient reports whether a namespace has workloads in ambient mode, and none with a sidecar.
func (p *Pass) onlyAmbient(namespace string) bool {
	return len(p.ambient().byNamespace[namespace]) > 0 && !p.ambient().hasSidecars[namespace]
}

func (p *Pass) routesWithoutWaypoint(view *mesh.View, vs *mesh.VirtualService) {
	noSidecars := len(p.ambient().pods) > 0 && !p.ambient().hasSidecars[""] && p.labelsKnown(view, vs.Namespace)
	if !forSidecars(vs) || p.ambient().hasSidecars[vs.Namespace] {
		return
	}
	for _, host := range vs.Spec.GetHosts() {
		svc := cmp.Or(view.Service(host, vs.Namespace), dataplane.PreferredService(view.ServicesByHost(host), 0))
		// Routes that a gateway shares are probably meant for it, unless they send external traffic through an egress gateway.
		if svc == nil || svc.Kubernetes && !onlyForSidecars(vs) {
			continue
		}
		why := ""
		if noSidecars || p.onlyAmbient(vs.Namespace) {
			why = p.withoutWaypoint(view, svc)
		}
		if g := p.ambient().waypoints[view.ServiceWaypoint(svc).Waypoint]; g != nil && !slices.Contains(p.waypointRoutes(p.Proxy(g), svc), vs) {
			why = fmt.Sprintf("Waypoint %s does not use these routes. A waypoint uses a route only if the route is defined "+
				"in the waypoint's or the service's namespace, and is exported to the waypoint's namespace.", p.nameOf(g))
		} else if g != nil && why == "" {
			p.reportSourceLabels(vs, host)
		}
		if why == "" {
			continue
		}
		objects := []result.Ref{vs.Ref()}
		for i := 0; vs.MadeOf != nil && i < len(vs.Origins); i++ { // several HTTPRoutes can share a host
			objects = append(objects, vs.Origins[i].Object.Ref())
		}
		f := result.Finding{Message: "routes for " + host + " do not apply to clients in ambient mode", Cause: why}
		if sidecaronly.OnlyForwards(vs.Spec, svc) {
			f.Severity = result.SeverityInfo
		}
		for _, f.Object = range objects {
			p.Report(f)
		}
	}
}

func (p *Pass) labelsKnown(view *mesh.View, namespace string) bool {
	ns := view.Namespaces[namespace]
	return ns != nil && !ns.Implied && ns.Annotations[snapshot.AssumedAnnotation] == ""
}

// withoutWaypoint explains why the traffic of a service passes no waypoint. It returns "" if it does, or if that is unknown.
func (p *Pass) withoutWaypoint(view *mesh.View, svc *mesh.Service) string {
	switch b := view.ServiceWaypoint(svc); {
	case b.Waypoint != nil && svc.Kubernetes && svc.Headless():
		return refText(svc.Ref) + " is headless, so clients connect to its pods and bypass its waypoint."
	case b.Waypoint != nil && p.unknownToZtunnel(view, svc):
		return refText(svc.Ref) + " has no address that clients resolve, so ztunnel does not recognize its traffic and bypasses the " +
			"waypoint. Enable ambient DNS capture and PILOT_ENABLE_IP_AUTOALLOCATE, or set spec.addresses."
	case p.isPlaceholder(svc.Ref): // its labels are unknown
		return ""
	case b.Waypoint != nil, p.Ways.Network().WaypointOutsideInput(view, &b), b.DeclaredBy == nil && !p.labelsKnown(view, svc.Namespace):
		return ""
	case b.Problem != 0:
		return refText(svc.Ref) + " has no waypoint. " +
			sentence(cause.WaypointProblems(&b, svc.Namespace)[0].Text+" of "+refText(b.DeclaredBy.Ref()))
	}
	return refText(svc.Ref) + " has no waypoint. Deploy a waypoint, and set the label istio.io/use-waypoint on the " +
		svc.Ref.Kind + " or its namespace."
}

func (p *Pass) policiesWithoutWaypoint(view *mesh.View) {
	check := func(meta *snapshot.Meta, policy scope.Policy, needsEnvoy bool) {
		f := result.Finding{Object: meta.Ref(), Message: "no proxy applies this " + meta.Kind}
		for _, ref := range scope.TargetRefs(policy) {
			if f.Field, f.Cause = "spec.targetRefs", p.unusedTarget(view, meta.Namespace, ref); f.Cause == "" {
				return
			}
		}
		if f.Cause == "" {
			f.Cause = p.unusedSelector(view, meta.Namespace, policy, needsEnvoy)
		}
		if f.Cause != "" {
			p.Report(f)
		}
	}
	for _, policy := range view.Policies.AuthorizationPolicies {
		check(&policy.Meta, policy.Spec, policy.Spec.GetProvider() != nil)
	}
	for _, policy := range view.Policies.RequestAuthentications {
		check(&policy.Meta, policy.Spec, true)
	}
	for _, policy := range view.Policies.WasmPlugins {
		check(&policy.Meta, policy.Spec, true)
	}
	for _, filter := range view.EnvoyFilters {
		if view.Behaviours.EnvoyFilterTargetRefs || len(filter.Spec.GetTargetRefs()) == 0 {
			check(&filter.Meta, scope.EnvoyFilterPolicy{EnvoyFilter: filter.Spec}, true)
		}
	}
}

// unusedTarget explains why no traffic passes the target of a policy. It returns "" if some does, or if that is unknown.
func (p *Pass) unusedTarget(view *mesh.View, namespace string, ref *v1beta1.PolicyTargetReference) string {
	target := result.Ref{Kind: ref.GetKind(), Namespace: namespace, Name: ref.GetName()}
	switch target.Kind {
	case "Service", "ServiceEntry":
		for _, svc := range view.Services {
			if svc.Ref.Name == target.Name && svc.Namespace == namespace && svc.Ref.Kind == target.Kind {
				return p.withoutWaypoint(view, svc)
			}
		}
	case "Gateway":
		key := snapshot.Key{Kind: snapshot.GatewayKind, Namespace: namespace, Name: target.Name}
		for _, w := range view.Waypoints() {
			if g := p.ambient().waypoints[w]; g != nil && w.Key() == key && (p.whole() || p.hasServices(namespace)) &&
				len(p.Proxy(g).WaypointServices())+len(p.Proxy(g).WaypointWorkloads()) == 0 {
				return "No service or workload selects waypoint " + p.nameOf(g) + " with the label istio.io/use-waypoint."
			}
		}
		if snapshot.Find(p.Mesh.Snapshot.Routing, key) != nil {
			return ""
		}
	default:
		return ""
	}
	if !p.known(target) && (target.Kind != "Gateway" || !p.onlyAmbient(namespace) || p.madeElsewhere(namespace)) {
		return ""
	}
	return refText(target) + " was not found."
}

// unusedSelector explains why a policy without targetRefs selects pods but has no effect on any of them, or returns "".
func (p *Pass) unusedSelector(view *mesh.View, namespace string, policy scope.Policy, needsEnvoy bool) (why string) {
	if namespace == view.RootNamespace {
		return ""
	}
	selector := policy.GetSelector().GetMatchLabels()
	for _, proxy := range inNamespace(view.Proxies, namespace, func(proxy **mesh.Proxy) string { return (*proxy).Namespace }) {
		if scope.Attaches(policy, namespace, proxy) {
			return ""
		}
		if len(selector) > 0 && proxy.Labels.Include(selector) && !view.Flags.LayeredWaypointPolicies {
			why = "Waypoints ignore selectors. Attach the resource to waypoint " + shortName(proxy) + " with targetRefs."
		}
	}
	for _, pod := range p.ambient().byNamespace[namespace] {
		switch {
		case !includes(pod.Labels, selector):
		case needsEnvoy:
			return workloadName(pod) + " is in ambient mode, and ztunnel does not process HTTP. " +
				"Use a waypoint, and attach the resource with targetRefs."
		default:
			return ""
		}
	}
	return why
}

// unknownToZtunnel reports whether ztunnel passes the requests for a ServiceEntry's host through.
func (p *Pass) unknownToZtunnel(view *mesh.View, svc *mesh.Service) bool {
	return svc.Entry != nil && slices.ContainsFunc(p.waypointProbes(view, svc), func(r probe) bool {
		path := follow.Worst(p.trace(&r)).Path
		return path.Outcome.Reason == dataplane.Passthrough && path.Backend().Host == ""
	})
}
