package hostreport

import (
	"cmp"
	"maps"
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/discovery"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
)

// objectExplainer finds the reasons for one resource in one istiod revision. The prediction decides what there is to explain.
type objectExplainer struct {
	*Reporter
	view   *mesh.View
	object *snapshot.Meta
	spec   any // can be nil
	shares *shareReader
	unread *result.Cause // why istiod ignores the resource; can be nil

	// What istiod makes of the resource, and for a rule, the services of its host.
	routes      []*mesh.VirtualService
	gateways    []string // as NAMESPACE/NAME
	rule        *snapshot.Config[*networking.DestinationRule]
	services    []*mesh.Service
	mayBeMerged bool

	hosts   map[string]*explainer
	readers map[string]*hostxds.Reader

	outboundRemovals map[outboundKey]bool // see hasMatchingRemoval
}

func (r *Reporter) newObjectExplainer(view *mesh.View, object *snapshot.Meta, shares *shareReader) *objectExplainer {
	x := &objectExplainer{
		Reporter: r, view: view, object: object, shares: shares, hosts: map[string]*explainer{}, readers: map[string]*hostxds.Reader{},
		outboundRemovals: map[outboundKey]bool{},
	}
	x.spec = view.Home.Snapshot.SpecOf(object.Key())
	x.unread = r.unattached(view, object)
	if snapshot.IsConfigKind(object.Kind) {
		x.unread = discovery.Unread(view, object)
	}
	isOrigin := func(origin gatewayapi.Origin) bool { return shares.is(origin.Object.Ref()) }
	for _, vs := range view.VirtualServices {
		if shares.is(vs.Ref()) || slices.ContainsFunc(slices.Collect(maps.Values(vs.Origins)), isOrigin) {
			x.routes = append(x.routes, vs)
		}
	}
	for _, gateway := range view.Gateways {
		if shares.is(gateway.Ref()) {
			x.gateways = append(x.gateways, gateway.Namespace+"/"+gateway.Name)
		}
	}
	for _, rule := range view.DestinationRules {
		if shares.is(rule.Ref()) {
			x.setRule(rule)
		}
	}
	return x
}

func (x *objectExplainer) setRule(rule *snapshot.Config[*networking.DestinationRule]) {
	x.rule = rule
	hostOf := func(r *snapshot.Config[*networking.DestinationRule]) string {
		return x.view.ResolveHost(r.Spec.GetHost(), r.Namespace)
	}
	host := hostOf(rule)
	for _, svc := range x.view.Services {
		if hostname.Within(svc.Host, host) {
			x.services = append(x.services, svc)
		}
	}
	x.mayBeMerged = slices.ContainsFunc(x.view.DestinationRules, func(other *snapshot.Config[*networking.DestinationRule]) bool {
		return other != rule && (hostOf(other) == host || x.object.Kind != "DestinationRule")
	})
}

func (x *objectExplainer) explainerOf(host string) *explainer {
	if x.hosts[host] == nil {
		x.hosts[host] = x.newExplainer(x.view, host)
	}
	return x.hosts[host]
}

func (x *objectExplainer) configOf(host string, g *result.Group) *hostxds.Config {
	if x.readers[host] == nil {
		x.readers[host] = hostxds.NewReader(x.audit, host)
	}
	return x.readers[host].Of(g)
}

// recorded returns the first exclusion of the resource itself that concerns a host, or nil.
func (x *objectExplainer) recorded(p *mesh.Proxy, subject string) *result.Cause {
	return first(cause.Of(x.explainerOf(subject).exclusionsOf(p), func(r *result.Reason) bool { return x.shares.is(r.Object) }))
}

func (x *objectExplainer) whyNotConfigured(p *mesh.Proxy, g *result.Group) result.Cause {
	if x.unread != nil && len(x.routes)+len(x.gateways) == 0 {
		return *x.unread
	}
	var why *result.Cause
	switch spec := x.spec.(type) {
	case *networking.Sidecar:
		why = x.whyNoSidecar(p, g, spec)
	case *networking.EnvoyFilter:
		why = cmp.Or(x.whyNotSelected(p, scope.EnvoyFilterPolicy{EnvoyFilter: spec}),
			&result.Cause{Field: "spec.configPatches", Text: "none of its patches adds to or changes the proxy's configuration"})
	case *security.PeerAuthentication:
		why = x.whyNoPeerAuthentication(p, spec)
	case scope.Policy:
		why = x.whyNotSelected(p, spec)
	default:
		why = x.whyNoRouting(p, g)
	}
	return *cmp.Or(why, &result.Cause{Text: "istiod builds none of the proxy's configuration from it"})
}

func (x *objectExplainer) whyNoRouting(p *mesh.Proxy, g *result.Group) *result.Cause {
	switch {
	case p.Kind == mesh.ZtunnelProxy:
		return &result.Cause{Text: "ztunnel does not receive this kind of resource"}
	case x.rule != nil:
		return x.whyNoRule(p, g)
	case len(x.routes) > 0:
		return x.whyNoRoutes(p, g)
	case len(x.gateways) > 0:
		return x.whyNoGateway(p)
	case x.object.Kind == "VirtualService":
		return &result.Cause{Text: "it has no hosts, and no VirtualService delegates to it"}
	}
	return nil
}

func (x *objectExplainer) whyOtherNamespace(p *mesh.Proxy) *result.Cause {
	if x.object.Namespace == p.Namespace || x.object.Namespace == x.view.RootNamespace {
		return nil
	}
	return &result.Cause{Field: "metadata.namespace", Text: "it applies only in its own namespace"}
}

func (x *objectExplainer) whyNoSidecar(p *mesh.Proxy, g *result.Group, spec *networking.Sidecar) *result.Cause {
	if p.Kind != mesh.SidecarProxy {
		return &result.Cause{Text: "Sidecar resources do not apply to gateways, waypoints or ztunnel"}
	}
	selector := spec.GetWorkloadSelector()
	switch elsewhere := x.whyOtherNamespace(p); {
	case elsewhere != nil:
		return elsewhere
	case selector != nil && x.object.Namespace != p.Namespace:
		return &result.Cause{Field: "spec.workloadSelector", Text: "with a workloadSelector, it applies only in its own namespace"}
	case !p.Labels.Include(selector.GetLabels()):
		return &result.Cause{Field: "spec.workloadSelector", Text: "its workloadSelector does not match the pod's labels"}
	}
	return takesPrecedence(x.audit.ScopeByID(g.Scope).By)
}

// takesPrecedence returns nil if there is no winner.
func takesPrecedence(winner result.Ref) *result.Cause {
	if winner.IsZero() {
		return nil
	}
	return &result.Cause{Object: winner, Word: "precedence", Text: "another resource takes precedence"}
}

func (x *objectExplainer) whyNotSelected(p *mesh.Proxy, policy scope.Policy) *result.Cause {
	ignoresTargets := x.object.Kind == "EnvoyFilter" && !x.view.Behaviours.EnvoyFilterTargetRefs
	switch elsewhere := x.whyOtherNamespace(p); {
	case p.Kind == mesh.ZtunnelProxy:
		return &result.Cause{Text: "ztunnel does not enforce this resource"}
	case x.follower.Sender(x.view).Scoper().Applies(policy, x.object.Namespace, p):
		return nil
	case len(scope.TargetRefs(policy)) > 0 && !ignoresTargets:
		return &result.Cause{Field: "spec.targetRefs", Text: "its targetRefs name neither the proxy's Gateway nor a service that uses it"}
	case elsewhere != nil:
		return elsewhere
	case p.Kind == mesh.WaypointProxy:
		return &result.Cause{Text: "a waypoint uses only the resources that have targetRefs"}
	}
	return &result.Cause{Text: "its selector does not match the pod's labels"}
}

func (x *objectExplainer) whyNoPeerAuthentication(p *mesh.Proxy, spec *security.PeerAuthentication) *result.Cause {
	selector := spec.GetSelector().GetMatchLabels()
	switch elsewhere := x.whyOtherNamespace(p); {
	case p.Kind == mesh.ZtunnelProxy:
		return &result.Cause{Text: "it applies to no pod in ambient mode"}
	case p.Kind != mesh.SidecarProxy:
		return &result.Cause{Text: "it configures only the inbound listeners of sidecars, and ztunnel"}
	case elsewhere != nil:
		return elsewhere
	case len(selector) > 0 && x.object.Namespace != p.Namespace:
		return &result.Cause{Field: "spec.selector", Text: "with a selector, it applies only in its own namespace"}
	case !p.Labels.Include(selector):
		return &result.Cause{Text: "its selector does not match the pod's labels"}
	}
	for _, other := range x.view.PeerAuthentications(p.Namespace, p.Labels) {
		isSameLevel := (len(selector) == 0) == (len(other.Spec.GetSelector().GetMatchLabels()) == 0)
		if other.Namespace == x.object.Namespace && other.Name != x.object.Name && isSameLevel {
			return takesPrecedence(other.Ref())
		}
	}
	return nil
}

func (x *objectExplainer) whyNoRule(p *mesh.Proxy, g *result.Group) *result.Cause {
	if len(x.services) == 0 {
		return &result.Cause{Field: x.rule.Field("spec.host"), Text: "no Service or ServiceEntry has its host"}
	}
	position := slices.IndexFunc(x.services, func(svc *mesh.Service) bool { return x.configOf(svc.Host, g).Counts.CDS > 0 })
	host := x.services[max(position, 0)].Host
	config := x.configOf(host, g)
	if position < 0 {
		return x.lacksHost(p, host, config)
	}
	selector := x.rule.Spec.GetWorkloadSelector().GetMatchLabels()
	if p.Namespace == x.object.Namespace && !p.Labels.Include(selector) {
		why := &result.Cause{Field: "spec.workloadSelector", Text: "its workloadSelector does not match the pod's labels"}
		if ruleOf(config).IsZero() { // istiod stops looking at the first namespace that has a rule for the host
			why.Word = wordHidesRules
		}
		return why
	}
	return cmp.Or(x.recorded(p, host), takesPrecedence(ruleOf(config)))
}

func (x *objectExplainer) lacksHost(p *mesh.Proxy, host string, config *hostxds.Config) *result.Cause {
	why := x.explainerOf(host).whyLacking(p, config).Cause
	why.Text = "the proxy does not receive the host, because " + why.Text
	return &why
}

func (x *objectExplainer) whyNoRoutes(p *mesh.Proxy, g *result.Group) *result.Cause {
	gateways, unbound := []string{"mesh"}, "it is bound only to gateways"
	if p.Kind == mesh.RouterProxy {
		gateways, unbound = x.causes.BoundGateways(p), "it is bound to none of the proxy's Gateways"
	}
	position := slices.IndexFunc(x.routes, func(vs *mesh.VirtualService) bool { return isBound(vs, gateways) })
	if position < 0 {
		return &result.Cause{Text: unbound}
	}
	vs := x.routes[position]
	if len(vs.Spec.GetHosts()) == 0 {
		return nil
	}
	host := vs.Spec.GetHosts()[0]
	isHidden := func(r *result.Reason) bool { return r.Object == vs.Ref() && r.Rule == "VIS-5" }
	switch p.Kind {
	case mesh.RouterProxy:
		isOfRoute := func(r *result.Reason) bool { return r.Object == vs.Ref() }
		return cmp.Or(first(cause.Of(x.causes.Gates(p, vs.Spec.GetHosts()), isOfRoute)),
			&result.Cause{Text: "no server of the proxy's Gateways has one of its hosts, and a protocol that its routes support"})
	case mesh.WaypointProxy:
		return cmp.Or(x.winningRoute(host, g), &result.Cause{Text: "a waypoint receives only the routes of the services that use it"})
	case mesh.SidecarProxy, mesh.ZtunnelProxy:
	}
	s := x.scopeOf(p)
	if !slices.ContainsFunc(s.Egress, func(l *scope.EgressListener) bool { return slices.Contains(l.VirtualServices, vs) }) {
		hidden := first(cause.Of(x.explainerOf(host).exclusionsOf(p), isHidden))
		if hidden != nil || s.Sidecar == nil {
			return hidden
		}
		return &result.Cause{Object: s.Sidecar.Ref(), Field: "spec.egress", Word: "sidecar-hosts", Text: "the Sidecar does not import it"}
	}
	if winner := x.winningRoute(host, g); winner != nil {
		return winner
	}
	if config := x.configOf(host, g); config.Counts.CDS == 0 {
		return x.lacksHost(p, host, config)
	}
	return &result.Cause{Text: "none of its routes matches the pod's labels and namespace, and a port and protocol of the host"}
}

// winningRoute returns another resource that routes a host for a group, or nil.
func (x *objectExplainer) winningRoute(host string, g *result.Group) *result.Cause {
	for _, part := range x.configOf(host, g).Routes {
		if hostOfPart(part) == host && !part.By.IsZero() && part.By.Kind != snapshot.GatewayKind && part.By.Kind != "Gateway" {
			return takesPrecedence(part.By)
		}
	}
	return nil
}

func (x *objectExplainer) whyNoGateway(p *mesh.Proxy) *result.Cause {
	if p.Kind != mesh.RouterProxy {
		return &result.Cause{Text: "it configures only gateways"}
	}
	bound := x.causes.BoundGateways(p)
	if slices.ContainsFunc(x.gateways, func(name string) bool { return slices.Contains(bound, name) }) {
		return &result.Cause{Text: "it selects the proxy, but its servers have no routes or conflict with those of another Gateway"}
	}
	recorder := scope.NewExplainRecorder(func(subject string) bool { return slices.Contains(x.gateways, subject) })
	scope.NewScoper(x.view, recorder).For(p)
	return first(cause.Of(recorder.Exclusions(), func(r *result.Reason) bool { return x.shares.is(r.Object) }))
}
