package lint

import (
	"fmt"
	"path"
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// Where no route leads requests to a port for TLS, all callers of it open TLS themselves.
var tlsInTLS = &Rule{
	ID: "MA1023", Name: "tls-in-tls", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"ServiceEntry", "DestinationRule", "VirtualService"},
	Run: func(p *Pass) {
		for _, t := range p.toTLSPorts() {
			hasOnlyStreams := len(t.requests) == 0 && t.firstStream != nil
			if !hasOnlyStreams || !t.service.External && !t.service.Kubernetes {
				continue
			}
			first := t.firstStream
			rule := p.ruleNamed(first, ruleOf(first, t.cluster))
			if rule == nil {
				continue
			}
			c := envoy.ParseClusterName(t.cluster)
			if p.isProvider(c) {
				continue // Envoy itself is the client, and needs the rule
			}
			if p.sendsRequests(c) {
				continue // though no proxy has the route
			}
			says := cause.TLSFor(rule, c)
			if mode := says.GetMode(); mode != networking.ClientTLSSettings_SIMPLE && mode != networking.ClientTLSSettings_MUTUAL {
				continue // mutual TLS of the mesh is opened around what callers send
			}
			var touched []leading
			for s := range p.scopes() {
				if p.chainLeadsTo(s, t.cluster) && ruleOf(s, t.cluster) == ruleOf(first, t.cluster) {
					touched = append(touched, leading{scope: s})
				}
			}
			severity := result.SeverityError
			if t.service.Kubernetes { // a gateway that is not here may lead requests to it
				severity = result.SeverityWarning
			}
			p.Report(result.Finding{
				Severity: severity,
				Object:   rule.Ref(), Field: rule.Field(says.Policy + ".tls"), Symptom: "TLS handshake failure",
				Fix:     []result.Fix{{Object: rule.Ref(), Field: says.Policy, YAML: "tls: {mode: DISABLE}"}},
				Message: fmt.Sprintf("traffic to port %d of %s is encrypted twice", c.Port, c.Host),
				Cause: fmt.Sprintf("The port is declared as %s, so clients already use TLS. The DestinationRule adds a second TLS layer.",
					t.service.Port(c.Port).Protocol),
			}, p.groupsOf(touched)...)
		}
	},
}

// sendsRequests reports an object whose routes are to lead requests to a port.
func (p *Pass) sendsRequests(to envoy.ClusterName) bool {
	leads := func(r *networking.HTTPRouteDestination) bool {
		return r.GetDestination().GetHost() == to.Host && int(r.GetDestination().GetPort().GetNumber()) == to.Port
	}
	return slices.ContainsFunc(p.Mesh.Views, func(view *mesh.View) bool {
		return p.hasGatewayAPIRoute(view, to) || slices.ContainsFunc(view.VirtualServices, func(vs *mesh.VirtualService) bool {
			return slices.ContainsFunc(vs.Spec.GetHttp(), func(route *networking.HTTPRoute) bool { return slices.ContainsFunc(route.GetRoute(), leads) })
		})
	})
}

// hasGatewayAPIRoute reads the HTTPRoutes and GRPCRoutes themselves. istiod converts none whose Gateway is not in the input.
func (p *Pass) hasGatewayAPIRoute(view *mesh.View, to envoy.ClusterName) bool {
	for i := range p.Mesh.Snapshot.Routing {
		route := &p.Mesh.Snapshot.Routing[i]
		for _, b := range requestBackends(route.Spec) {
			host := string(b.Name)
			if ptr.Deref(b.Kind, "Service") != "Hostname" {
				host = view.KubernetesHost(host, string(ptr.Deref(b.Namespace, gatewayv1.Namespace(route.Namespace))))
			}
			if host == to.Host && int(ptr.Deref(b.Port, 0)) == to.Port {
				return true
			}
		}
	}
	return false
}

func requestBackends(spec any) []gatewayv1.BackendRef {
	switch spec.(type) {
	case *gatewayv1.HTTPRouteSpec, *gatewayv1.GRPCRouteSpec:
		return routespec.BackendRefs(spec)
	}
	return nil
}

// isProvider reports whether an extension provider, such as an external authorizer or a trace collector, uses a port.
func (p *Pass) isProvider(to envoy.ClusterName) bool {
	type backend interface {
		GetService() string // [NAMESPACE/]HOST
		GetPort() uint32
	}
	for _, view := range p.Mesh.Views {
		for _, provider := range view.Config.GetExtensionProviders() {
			message := provider.ProtoReflect()
			field := message.WhichOneof(message.Descriptor().Oneofs().ByName("provider"))
			if field == nil {
				continue
			}
			b, ok := message.Get(field).Message().Interface().(backend)
			if ok && path.Base(b.GetService()) == to.Host && int(b.GetPort()) == to.Port {
				return true
			}
		}
	}
	return false
}
