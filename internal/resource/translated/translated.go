// Package translated lists the kinds that istiod converts to Istio resources.
package translated

// Source: controller.go in Istio's pilot/pkg/config/kube/gateway and pilot/pkg/config/kube/ingress.
var kinds = map[string]string{
	"HTTPRoute": "VirtualService", "GRPCRoute": "VirtualService", "TLSRoute": "VirtualService", "TCPRoute": "VirtualService",
	"ReferenceGrant": "VirtualService", "Ingress": "VirtualService", "BackendTLSPolicy": "DestinationRule",
	"ListenerSet": "Gateway", "GatewayClass": "Gateway", "IngressClass": "Gateway",
	"Gateway.gateway.networking.k8s.io": "Gateway",
	"KubernetesGateway":                 "Gateway", // the same kind in istiod's log
}

// Kind returns the Istio kind that istiod pushes when a Gateway API or Ingress resource changes. It returns "" for other kinds.
func Kind(kind string) string { return kinds[kind] }
