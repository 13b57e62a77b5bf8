package snapshot

import (
	k8snetworkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
)

// Routing is an object of the Gateway API, an Ingress or an IngressClass: what
// istiod translates into Istio's own kinds.
type Routing struct {
	Meta
	Spec any // as NewRoutingSpec makes it; never nil
	// Address is the first host name in a Gateway's status, or else the first IP address. It is not part of the digest.
	Address string `json:"-"`
}

// GatewayKind is the kind of the Gateway API's Gateways, which Istio's have, too.
const GatewayKind = "Gateway." + gatewayv1.GroupName

// CRD is what a cluster has of a kind of the Gateway API.
type CRD struct {
	Release string   // of the Gateway API, "v1.5.0"; empty: it does not say
	Channel string   // "standard" or "experimental"; empty: it does not say
	Served  []string // versions that the API server has, sorted
}

// AddCRD notes what the cluster has of a kind of the Gateway API.
func (b *Builder) AddCRD(kind string, crd CRD) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.snap.CRDs == nil {
		b.snap.CRDs = map[string]CRD{}
	}
	b.snap.CRDs[kind] = crd
}

// NewRoutingSpec returns an empty spec of a kind of Routing; nil: there is no such
// kind.
func NewRoutingSpec(kind string) any {
	switch kind {
	case "GatewayClass":
		return &gatewayv1.GatewayClassSpec{}
	case GatewayKind:
		return &gatewayv1.GatewaySpec{}
	case "ListenerSet":
		return &gatewayv1.ListenerSetSpec{}
	case "HTTPRoute":
		return &gatewayv1.HTTPRouteSpec{}
	case "GRPCRoute":
		return &gatewayv1.GRPCRouteSpec{}
	case "TLSRoute":
		return &gatewayv1.TLSRouteSpec{}
	case "TCPRoute":
		return &gatewayv1.TCPRouteSpec{}
	case "ReferenceGrant":
		return &gatewayv1.ReferenceGrantSpec{}
	case "BackendTLSPolicy":
		return &gatewayv1.BackendTLSPolicySpec{}
	case "Ingress":
		return &k8snetworkingv1.IngressSpec{}
	case "IngressClass":
		return &k8snetworkingv1.IngressClassSpec{}
	}
	return nil
}

func (b *Builder) addRouting(obj runtime.Object, src result.Source) bool {
	add := func(kind string, m *metav1.ObjectMeta, spec any) {
		b.snap.Routing = append(b.snap.Routing, Routing{Meta: b.metaOf(kind, m, src), Spec: spec})
	}
	switch o := obj.(type) {
	case *gatewayv1.GatewayClass:
		add("GatewayClass", &o.ObjectMeta, &o.Spec)
	case *gatewayv1.Gateway:
		add(GatewayKind, &o.ObjectMeta, &o.Spec)
		b.snap.Routing[len(b.snap.Routing)-1].Address = statusAddress(o.Status.Addresses)
	case *gatewayv1.ListenerSet:
		add("ListenerSet", &o.ObjectMeta, &o.Spec)
	case *gatewayv1.HTTPRoute:
		add("HTTPRoute", &o.ObjectMeta, &o.Spec)
	case *gatewayv1.GRPCRoute:
		add("GRPCRoute", &o.ObjectMeta, &o.Spec)
	case *gatewayv1.TLSRoute:
		add("TLSRoute", &o.ObjectMeta, &o.Spec)
	case *gatewayv1.TCPRoute:
		add("TCPRoute", &o.ObjectMeta, &o.Spec)
	case *gatewayv1.ReferenceGrant:
		add("ReferenceGrant", &o.ObjectMeta, &o.Spec)
	case *gatewayv1.BackendTLSPolicy:
		add("BackendTLSPolicy", &o.ObjectMeta, &o.Spec)
	case *k8snetworkingv1.Ingress:
		meta := o.ObjectMeta.DeepCopy()
		for name, value := range meta.Annotations {
			meta.Annotations[name] = edge.Redact(name, value)
		}
		add("Ingress", meta, &o.Spec)
	case *k8snetworkingv1.IngressClass:
		add("IngressClass", &o.ObjectMeta, &o.Spec)
	default:
		return false
	}
	return true
}

func statusAddress(addresses []gatewayv1.GatewayStatusAddress) (ip string) {
	for _, address := range addresses {
		switch {
		case address.Type != nil && *address.Type == gatewayv1.HostnameAddressType:
			return address.Value
		case ip == "" && (address.Type == nil || *address.Type == gatewayv1.IPAddressType):
			ip = address.Value
		}
	}
	return ip
}
