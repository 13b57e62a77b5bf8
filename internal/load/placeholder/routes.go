package placeholder

import (
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	k8snetworkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

// Protocols, written as the prefixes of Service port names.
const (
	protocolHTTP = "http"
	protocolGRPC = "grpc"
	protocolTLS  = "tls"
	protocolTCP  = "tcp"
)

// reference is a route's reference to a Kubernetes Service.
type reference struct {
	from     result.Ref
	service  snapshot.Key
	port     int32 // 0 if the route has none
	protocol string
	subset   string
}

// parent is a route's reference to a Gateway of either API.
type parent struct {
	from     result.Ref
	gateway  snapshot.Key
	section  string
	port     int32 // 0 if the route has none
	protocol string
}

func (x *index) indexRoute(ref result.Ref, obj runtime.Object) {
	switch o := obj.(type) {
	case *networkingv1.VirtualService:
		x.indexVirtualService(ref, &o.Spec)
	case *k8snetworkingv1.Ingress:
		x.indexIngress(ref, o)
	case *gatewayv1.HTTPRoute:
		x.addParentRefs(ref, protocolHTTP, o.Spec.ParentRefs)
		for _, rule := range o.Spec.Rules {
			for _, b := range rule.BackendRefs {
				x.addBackendRefs(ref, protocolHTTP, b.BackendRef)
			}
		}
	case *gatewayv1.GRPCRoute:
		x.addParentRefs(ref, protocolHTTP, o.Spec.ParentRefs)
		for _, rule := range o.Spec.Rules {
			for _, b := range rule.BackendRefs {
				x.addBackendRefs(ref, protocolGRPC, b.BackendRef)
			}
		}
	case *gatewayv1.TLSRoute:
		x.addParentRefs(ref, protocolTLS, o.Spec.ParentRefs)
		for _, rule := range o.Spec.Rules {
			x.addBackendRefs(ref, protocolTLS, rule.BackendRefs...)
		}
	case *gatewayv1.TCPRoute:
		x.addParentRefs(ref, protocolTCP, o.Spec.ParentRefs)
		for _, rule := range o.Spec.Rules {
			x.addBackendRefs(ref, protocolTCP, rule.BackendRefs...)
		}
	}
}

func (x *index) indexVirtualService(ref result.Ref, spec *networking.VirtualService) {
	for _, route := range spec.GetHttp() {
		indexIstioRoute(x, ref, spec, protocolHTTP, route.GetMatch(), route.GetRoute())
	}
	for _, route := range spec.GetTls() {
		indexIstioRoute(x, ref, spec, protocolTLS, route.GetMatch(), route.GetRoute())
	}
	for _, route := range spec.GetTcp() {
		indexIstioRoute(x, ref, spec, protocolTCP, route.GetMatch(), route.GetRoute())
	}
}

type (
	routeMatch       interface{ GetPort() uint32 }
	routeDestination interface {
		GetDestination() *networking.Destination
	}
)

func indexIstioRoute[M routeMatch, D routeDestination](
	x *index, ref result.Ref, spec *networking.VirtualService, protocol string, matches []M, destinations []D,
) {
	for _, d := range destinations {
		x.addHost(ref, protocol, d.GetDestination().GetHost(), d.GetDestination().GetPort().GetNumber(), d.GetDestination().GetSubset())
	}
	for _, name := range spec.GetGateways() {
		if name == "mesh" {
			continue
		}
		p := parent{from: ref, gateway: gatewayKey(ref.Namespace, name), protocol: protocol}
		if len(matches) == 0 {
			x.parents = append(x.parents, p)
		}
		for _, match := range matches {
			p.port = int32(match.GetPort())
			x.parents = append(x.parents, p)
		}
	}
}

// gatewayKey resolves "name", "namespace/name" and the legacy form "name.namespace.svc.cluster.local".
func gatewayKey(namespace, name string) snapshot.Key {
	if prefix, rest, qualified := strings.Cut(name, "/"); qualified {
		if name = rest; prefix != "." {
			namespace = prefix
		}
	} else if parts := strings.Split(name, "."); len(parts) > 1 {
		name, namespace = parts[0], parts[1]
	}
	return snapshot.Key{Kind: "Gateway", Namespace: namespace, Name: name}
}

// serviceOf resolves a host as istiod does: only a short name or a fully qualified name refers to a Service.
func (x *index) serviceOf(namespace, host string) (snapshot.Key, bool) {
	name, rest, qualified := strings.Cut(host, ".")
	ok := true
	if qualified {
		namespace, ok = strings.CutSuffix(rest, ".svc."+x.control.domain)
	}
	return serviceKey(namespace, name), ok && name != "" && name != "*" && !strings.Contains(namespace, ".")
}

func (x *index) addHost(from result.Ref, protocol, host string, port uint32, subset string) {
	if service, ok := x.serviceOf(from.Namespace, host); ok {
		x.references = append(x.references, reference{from, service, int32(port), protocol, subset})
	}
}

func (x *index) addBackendRefs(from result.Ref, protocol string, backends ...gatewayv1.BackendRef) {
	for _, b := range backends {
		if ptr.Deref(b.Group, "") == "" && ptr.Deref(b.Kind, "Service") == "Service" {
			service := serviceKey(string(ptr.Deref(b.Namespace, gatewayv1.Namespace(from.Namespace))), string(b.Name))
			x.references = append(x.references, reference{from, service, ptr.Deref(b.Port, 0), protocol, ""})
		}
	}
}

func (x *index) addParentRefs(from result.Ref, protocol string, parents []gatewayv1.ParentReference) {
	for _, p := range parents {
		if ptr.Deref(p.Kind, "Gateway") == "Gateway" {
			namespace := string(ptr.Deref(p.Namespace, gatewayv1.Namespace(from.Namespace)))
			key := snapshot.Key{Kind: snapshot.GatewayKind, Namespace: namespace, Name: string(p.Name)}
			x.parents = append(x.parents, parent{from, key, string(ptr.Deref(p.SectionName, "")), ptr.Deref(p.Port, 0), protocol})
		} else {
			x.meshRoutes[inventory.KeyOf(from)] = true
		}
	}
}

// indexIngress handles an Ingress of class istio, which the default ingress gateway serves.
func (x *index) indexIngress(ref result.Ref, ingress *k8snetworkingv1.Ingress) {
	if ingress.Annotations["kubernetes.io/ingress.class"] != "istio" && ptr.Deref(ingress.Spec.IngressClassName, "") != "istio" {
		return
	}
	x.gateways = append(x.gateways, gateway{ref, &networking.Gateway{
		Selector: map[string]string{"istio": x.control.ingressSelector},
		Servers:  []*networking.Server{server(80, protocolHTTP), server(443, protocolTLS)},
	}})
	for _, rule := range ingress.Spec.Rules {
		for _, path := range ptr.Deref(rule.HTTP, k8snetworkingv1.HTTPIngressRuleValue{}).Paths {
			if s := path.Backend.Service; s != nil && s.Port.Number != 0 {
				x.references = append(x.references, reference{ref, serviceKey(ref.Namespace, s.Name), s.Port.Number, protocolHTTP, ""})
			}
		}
	}
}
