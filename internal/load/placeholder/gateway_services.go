package placeholder

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// noTranslationLabel keeps istiod from mapping a Gateway's port to the target port of the Service.
const noTranslationLabel = "experimental.istio.io/disable-gateway-port-translation"

// gatewayServices returns the Services in the input whose pods would match a Gateway's selector. The gateway's own Service is first.
func (x *index) gatewayServices(selector map[string]string) []*corev1.Service {
	var own, additional []*corev1.Service
	for _, namespace := range slices.Sorted(maps.Keys(x.services)) {
		for _, service := range x.services[namespace] {
			switch {
			case !snapshot.Selects(selector, service.Spec.Selector):
			case isGatewaysOwn(service):
				own = append(own, service)
			default:
				additional = append(additional, service)
			}
		}
	}
	return append(own, additional...)
}

// isGatewaysOwn reports whether a Service is named after the pods that it selects, as in Istio's charts.
// Only that Service shows which ports a gateway exposes. An additional one, such as Knative's local gateway, does not.
func isGatewaysOwn(service *corev1.Service) bool {
	for _, value := range service.Spec.Selector {
		if service.Name == value || service.Name == "istio-"+value {
			return true
		}
	}
	return false
}

// assumedPorts returns the protocol of each server port that a gateway's missing Service is assumed to expose.
func (w gatewayWorkload) assumedPorts(gateways []gateway, services []*corev1.Service) map[int32]string {
	ports := map[int32]string{}
	if slices.ContainsFunc(services, isGatewaysOwn) {
		return ports
	}
	for _, g := range gateways {
		if !g.selects(w.labels) {
			continue
		}
		for _, s := range g.spec.GetServers() {
			port := int32(s.GetPort().GetNumber())
			isExposed := slices.ContainsFunc(services, func(service *corev1.Service) bool { return exposes(service, port) })
			if port != 0 && !isExposed {
				ports[port] = cmp.Or(ports[port], strings.ToLower(s.GetPort().GetProtocol()))
			}
		}
	}
	return ports
}

// exposes reports whether a Service leads to the listener of a Gateway's port (Istio pilot/pkg/model/gateway.go).
func exposes(service *corev1.Service, port int32) bool {
	_, isUntranslated := service.Labels[noTranslationLabel] // whatever its value
	return slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool {
		return cmp.Or(p.TargetPort.IntVal, p.Port) == port || !isUntranslated && p.Port == port
	})
}

// service returns the placeholder for a gateway's own Service. The ports map a number to a protocol.
func (w gatewayWorkload) service(ports map[int32]string) *corev1.Service {
	if _, used := ports[80]; used { // Istio's charts name port 80 http2, even if a server uses mutual TLS on it
		ports[80] = "http2"
	}
	service := newService(w.namespace, w.name, w.labels, ports)
	if !strings.Contains(w.name, "egress") {
		service.Spec.Type = corev1.ServiceTypeLoadBalancer
	}
	// Istio's default gateway forwards the standard ports to unprivileged ones.
	for _, standard := range []corev1.ServicePort{{Name: "http2", Port: 80}, {Name: "https", Port: 443}} {
		if target := 8000 + standard.Port; ports[target] != "" && ports[standard.Port] == "" {
			standard.TargetPort = intstr.FromInt32(target)
			service.Spec.Ports = append(service.Spec.Ports, standard)
		}
	}
	return service
}
