package migration

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/load/generated"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/authz"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// publicEntry sends requests to the pods of a Service from a load balancer or proxy that the simulation does not have.
type publicEntry struct {
	ref        result.Ref
	service    *service
	isBalancer bool // it has no mesh identity
}

// checkPublicEntries reports the entries that a move would cut off. They connect to pod addresses, so they never use a waypoint.
func (s *survey) checkPublicEntries() {
	if len(s.groups) == 0 { // no server has an HTTP policy
		return
	}
	network := dataplane.New(s.current.Mesh())
	for _, entry := range slices.Concat(s.ingressEntries(network), s.routeEntries(), s.serviceEntries(network)) {
		svc := entry.service
		for _, w := range filter(svc.backends, hasSidecar) {
			p := w.envoyPolicy(svc)
			if p == nil || !slices.Contains(s.candidates, w.Namespace) || entry.isBalancer && w.requiresMTLS(svc) {
				continue
			}
			if w.willDeny(authz.Client{}, svc, anyPort) || !entry.isBalancer && s.allowsUnknownClient(w) {
				s.addObstacle(w.Namespace, NeedsDecision, entry.ref, fmt.Sprintf(
					"Requests from outside the mesh to Service %s would be denied. They cannot use the waypoint that takes over %s %s/%s.",
					svc, p.Kind, p.Namespace, p.Name), "Send these requests through an Istio ingress gateway, or remove the policy's HTTP rules.")
			}
		}
	}
}

func (w *workload) requiresMTLS(svc *service) bool {
	return !slices.ContainsFunc(svc.tcpPorts(w), func(p policycopy.Port) bool {
		return w.proxy.View.MTLSMode(w.Namespace, w.proxy.Labels, p.Target) != mesh.MTLSStrict
	})
}

// allowsUnknownClient reports an HTTP rule for clients that are not in the input, such as an ingress controller with a sidecar.
func (s *survey) allowsUnknownClient(server *workload) bool {
	for _, p := range filter(server.policies, (*policy).allows) {
		for _, rule := range p.httpRules() {
			if !slices.ContainsFunc(s.workloads, func(w *workload) bool { return w.identity().FitsRule(rule, p.Namespace) }) {
				return true
			}
		}
	}
	return false
}

func (s *survey) service(namespace, name string) *service {
	return s.byHost[s.current.Mesh().Views[0].KubernetesHost(name, namespace)]
}

func (s *survey) ingressEntries(network *dataplane.Network) (entries []publicEntry) {
	for _, rule := range network.IngressRulesWithCanaries() {
		upstream, isTraced := network.UpstreamRequest(rule, dataplane.Request{})
		svc := s.service(rule.Object.Namespace, rule.Backend)
		if svc != nil && !(isTraced && upstream.Host == svc.Host) { // a request to the Service's address is simulated
			entries = append(entries, publicEntry{rule.Object, svc, rule.IsBalancer()})
		}
	}
	return entries
}

// routeEntries returns the backends of the routes that are attached to another vendor's Gateway, or to one that the input lacks.
func (s *survey) routeEntries() (entries []publicEntry) {
	for i := range s.snap.Routing {
		route := &s.snap.Routing[i]
		var spec struct {
			ParentRefs []gatewayv1.ParentReference
			Rules      []struct{ BackendRefs []gatewayv1.BackendRef }
		}
		if !strings.HasSuffix(route.Kind, "Route") {
			continue
		}
		convert(route.Spec, &spec) // all kinds of routes have these fields
		if !slices.ContainsFunc(spec.ParentRefs, func(ref gatewayv1.ParentReference) bool { return s.isForeignGateway(route.Namespace, ref) }) {
			continue
		}
		for _, rule := range spec.Rules {
			for _, backend := range rule.BackendRefs {
				svc := s.service(cmp.Or(string(ptr.Deref(backend.Namespace, "")), route.Namespace), string(backend.Name))
				if svc != nil && ptr.Deref(backend.Kind, "Service") == "Service" {
					entries = append(entries, publicEntry{ref: route.Ref(), service: svc})
				}
			}
		}
	}
	return entries
}

func (s *survey) isForeignGateway(routeNamespace string, ref gatewayv1.ParentReference) bool {
	if ptr.Deref(ref.Kind, "Gateway") != "Gateway" {
		return false
	}
	namespace := cmp.Or(string(ptr.Deref(ref.Namespace, "")), routeNamespace)
	parent := snapshot.Find(s.snap.Routing, snapshot.Key{Kind: snapshot.GatewayKind, Namespace: namespace, Name: string(ref.Name)})
	if parent == nil {
		return !s.snap.Whole()
	}
	spec, _ := parent.Spec.(*gatewayv1.GatewaySpec)
	class := string(spec.GatewayClassName)
	flags := &s.current.Mesh().Views[0].Flags.GatewayAPI
	if defined := snapshot.Find(s.snap.Routing, snapshot.Key{Kind: "GatewayClass", Name: class}); defined != nil {
		classSpec, _ := defined.Spec.(*gatewayv1.GatewayClassSpec)
		controller := string(classSpec.ControllerName)
		return controller != flags.Controller && !strings.HasPrefix(controller, "istio.io/")
	}
	return flags.BuiltIn(class) == ""
}

// serviceEntries returns the Services with a standalone network endpoint group, a target group or another vendor's kind of route.
func (s *survey) serviceEntries(network *dataplane.Network) (entries []publicEntry) {
	for _, svc := range s.services {
		row := generated.FindMeta(s.snap, inventory.KeyOf(svc.Ref))
		hasEndpointGroup := row != nil && strings.Contains(row.Annotations["cloud.google.com/neg"], "exposed_ports")
		if hasEndpointGroup || network.Inventory().IsForeignBackend(svc.Namespace, svc.Name) {
			entries = append(entries, publicEntry{svc.Ref, svc, hasEndpointGroup})
		}
	}
	return entries
}
