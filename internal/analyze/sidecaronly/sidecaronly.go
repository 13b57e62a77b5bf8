// Package sidecaronly lists the configuration that a sidecar applies and ztunnel does not.
// diff reports its loss, and the migration plan moves it to waypoints.
package sidecaronly

import (
	"cmp"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/patchcontext"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Rule is a route or traffic policy that a client's sidecar applies to its requests for a service.
type Rule struct {
	Object  result.Ref
	Service *mesh.Service
	// Routes is nil for a DestinationRule.
	Routes *mesh.VirtualService
	// SelectsClient is true if the rule singles out the client by its labels or namespace. A waypoint cannot do that (WP-12).
	SelectsClient bool
	// Unregistered is true if no Service or ServiceEntry defines the host, so that no waypoint can serve it. Service has only the host.
	Unregistered bool
}

// ReadByWaypoint reports whether a waypoint in a namespace would apply the rule.
func (r *Rule) ReadByWaypoint(view *mesh.View, namespace string) bool {
	home := r.Object.Namespace
	return !r.SelectsClient && (home == namespace || home == r.Service.Namespace || r.Routes == nil && home == view.RootNamespace)
}

// Finder answers for the sidecars of one istiod revision. It is not safe for concurrent use.
type Finder struct {
	view      *mesh.View
	scoper    *scope.Scoper
	patcher   *patch.Patcher
	selectors []map[string]string // all the labels by which rules select clients
	meshed    map[string]bool     // the hosts that have a sidecar or an ambient pod behind them
	rules     map[clientKey][]Rule
}

type clientKey struct {
	scope     *scope.Scope
	namespace string
	selected  string // one byte for each of Finder.selectors
}

// New returns a Finder for a view.
func New(view *mesh.View) *Finder {
	f := &Finder{
		view: view, scoper: scope.NewScoper(view, scope.NewRecorder()), patcher: patch.New(&run.Run{View: view}),
		meshed: map[string]bool{}, rules: map[clientKey][]Rule{},
	}
	for _, vs := range view.VirtualServices {
		f.selectors = append(f.selectors, routespec.SourceLabels(vs.Spec)...)
	}
	for _, rule := range view.DestinationRules {
		if selector := rule.Spec.GetWorkloadSelector(); selector != nil {
			f.selectors = append(f.selectors, selector.GetMatchLabels())
		}
	}
	for _, svc := range view.Services {
		namespace := cmp.Or(view.Namespaces[svc.Namespace], &snapshot.Namespace{})
		isMeshed := func(e mesh.Endpoint) bool {
			mode := map[string]string{snapshot.DataplaneModeLabel: e.Labels.Get(snapshot.DataplaneModeLabel)}
			return e.Labels.Get("security.istio.io/tlsMode") == "istio" || snapshot.RequestsAmbient(namespace.Labels, mode)
		}
		f.meshed[svc.Host] = slices.ContainsFunc(view.Endpoints.Of(svc.Host, svc.Namespace), isMeshed)
	}
	return f
}

// Scope returns the services and settings of a sidecar.
func (f *Finder) Scope(sidecar *mesh.Proxy) *scope.Scope { return f.scoper.For(sidecar) }

// Filters returns the EnvoyFilters that patch a sidecar. A cluster or an extension that is only defined has no effect of its own.
func (f *Finder) Filters(sidecar *mesh.Proxy) []*snapshot.EnvoyFilter {
	set := f.patcher.For(sidecar)
	if set == nil {
		return nil
	}
	effective := map[*snapshot.EnvoyFilter]bool{}
	for kind := range networking.EnvoyFilter_ApplyTo_name {
		for _, p := range set.Of(networking.EnvoyFilter_ApplyTo(kind)) {
			onlyDefines := p.ApplyTo == networking.EnvoyFilter_EXTENSION_CONFIG ||
				p.ApplyTo == networking.EnvoyFilter_CLUSTER && p.Operation == networking.EnvoyFilter_Patch_ADD
			if !onlyDefines && patchcontext.Selects(p.Match.GetContext(), mesh.SidecarProxy) {
				effective[p.Filter] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(set.Filters), func(filter *snapshot.EnvoyFilter) bool { return !effective[filter] })
}

// Rules returns the rules that change a sidecar's outbound requests. Similar sidecars share the list.
func (f *Finder) Rules(sidecar *mesh.Proxy) []Rule {
	selected := make([]byte, len(f.selectors))
	for i, selector := range f.selectors {
		if sidecar.Labels.Include(selector) {
			selected[i] = 1
		}
	}
	key := clientKey{f.Scope(sidecar), sidecar.Namespace, string(selected)}
	rules, isKnown := f.rules[key]
	if !isKnown {
		rules = append(f.routes(key.scope, sidecar), f.trafficPolicies(key.scope, sidecar)...)
		f.rules[key] = rules
	}
	return rules
}

// isMeant reports whether a rule's host is meant for a service. A rule for all hosts is not meant for those of Kubernetes itself.
func (f *Finder) isMeant(host string, svc *mesh.Service) bool {
	return !hostname.IsWildcard(host) || f.meshed[svc.Host] && !svc.Headless() || !svc.Kubernetes
}

func (f *Finder) routes(s *scope.Scope, sidecar *mesh.Proxy) (rules []Rule) {
	for _, listener := range s.Egress {
		for _, vs := range listener.VirtualServices {
			for _, host := range vs.Spec.GetHosts() {
				services := servicesFor(s, host)
				if len(services) == 0 && f.routesUnregistered(s, listener, vs, host) {
					svc := &mesh.Service{Host: host}
					changes, selectsClient := routeEffect(&networking.VirtualService{Http: vs.Spec.GetHttp()}, svc, sidecar)
					if changes {
						rules = append(rules, Rule{Object: vs.Ref(), Service: svc, Routes: vs, SelectsClient: selectsClient, Unregistered: true})
					}
				}
				for _, svc := range services {
					changes, selectsClient := routeEffect(vs.Spec, svc.Service, sidecar)
					if changes && f.isMeant(host, svc.Service) {
						rules = append(rules, Rule{Object: vs.Ref(), Service: svc.Service, Routes: vs, SelectsClient: selectsClient})
					}
				}
			}
		}
	}
	return rules
}

// routesUnregistered reports whether a sidecar routes a host that no service defines. It does so on the HTTP ports of the
// VirtualService's other hosts, and on port 80 if it listens there (RDS-4). The name of a missing Service does not resolve.
func (f *Finder) routesUnregistered(s *scope.Scope, listener *scope.EgressListener, vs *mesh.VirtualService, host string) bool {
	if strings.Contains(host, ".svc.") || len(f.view.ServicesByHost(host)) > 0 {
		return false
	}
	const defaultPort = 80
	servesHTTP := func(svc *scope.Service) bool {
		return slices.ContainsFunc(svc.Ports, func(p mesh.Port) bool { return p.Protocol.IsHTTP() })
	}
	isOtherHTTPHost := func(other string) bool { return slices.ContainsFunc(servicesFor(s, other), servesHTTP) }
	hasDefaultPort := func(svc *scope.Service) bool {
		return slices.ContainsFunc(svc.Ports, func(p mesh.Port) bool { return p.Number == defaultPort && p.Protocol.IsHTTP() })
	}
	return listener.Spec.GetPort().GetNumber() == defaultPort || slices.ContainsFunc(listener.Services, hasDefaultPort) ||
		slices.ContainsFunc(vs.Spec.GetHosts(), isOtherHTTPHost)
}

func servicesFor(s *scope.Scope, host string) []*scope.Service {
	if hostname.IsWildcard(host) {
		return slices.DeleteFunc(slices.Clone(s.Services), func(svc *scope.Service) bool { return !hostname.Within(svc.Host, host) })
	}
	if svc := s.Service(host); svc != nil {
		return []*scope.Service{svc}
	}
	return nil
}

func (f *Finder) trafficPolicies(s *scope.Scope, sidecar *mesh.Proxy) (rules []Rule) {
	for _, svc := range s.Services {
		rule := s.DestinationRule(svc.Service, sidecar)
		if rule != nil && NeedsEnvoy(rule.Spec.GetTrafficPolicy()) && f.isMeant(rule.Spec.GetHost(), svc.Service) {
			rules = append(rules, Rule{Object: rule.From[0].Ref(), Service: svc.Service, SelectsClient: rule.Spec.GetWorkloadSelector() != nil})
		}
	}
	return rules
}
