package complete

import (
	"cmp"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

const (
	multiNetworkVariable = "AMBIENT_ENABLE_MULTI_NETWORK"
	eastWestController   = "istio.io/eastwest-controller"
)

// placeEastWestGateway puts an ambient east-west gateway in the Gateway's network, or else in the cluster's network.
// The gateway sees only the endpoints of that network (AMC-11). Its load balancer requests the Gateway's first address.
func (c *completer) placeEastWestGateway(g *gatewayv1.Gateway, deployment *appsv1.Deployment, service *corev1.Service) {
	if len(g.Spec.Addresses) > 0 && service.Spec.Type == corev1.ServiceTypeLoadBalancer {
		service.Spec.LoadBalancerIP = g.Spec.Addresses[0].Value
	}
	template := &deployment.Spec.Template
	network := cmp.Or(template.Labels[labelNetwork], c.networks[c.gatewayRevision(g)], c.network)
	if network == "" {
		return
	}
	if _, labeled := g.Labels[labelNetwork]; !labeled {
		service.Labels[labelNetwork] = network
	}
	template.Labels[labelNetwork] = network
	proxy := &template.Spec.Containers[0]
	proxy.Env = append(proxy.Env, corev1.EnvVar{Name: "ISTIO_META_REQUESTED_NETWORK_VIEW", Value: network})
}

// addressRemoteGateway copies the addresses of a Gateway of the class istio-remote to its status, as istiod does.
func addressRemoteGateway(g *gatewayv1.Gateway) {
	if len(g.Status.Addresses)+len(g.Status.Conditions) > 0 {
		return
	}
	for _, address := range g.Spec.Addresses {
		g.Status.Addresses = append(g.Status.Addresses, gatewayv1.GatewayStatusAddress{Type: address.Type, Value: address.Value})
	}
}
