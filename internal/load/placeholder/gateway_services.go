package placeholder

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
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

// servicesOf is like gatewayServices, and includes the Services that the change adds. They are presumed to exist already.
func (p *gatewayPlan) servicesOf(x *index, selector map[string]string) []*corev1.Service {
	committed := slices.DeleteFunc(p.head.gatewayServices(selector), func(s *corev1.Service) bool {
		return x.defined[keyOf(s)] || isSynthesized(s.Labels)
	})
	return append(x.gatewayServices(selector), committed...)
}

// needsService reports whether a gateway has ports that only a missing Service can expose.
func (p *gatewayPlan) needsService(g gateway, podLabels map[string]string, services []*corev1.Service) bool {
	isComplete := g.service.Name != "" || slices.ContainsFunc(services, isGatewaysOwn)
	return len(services) == 0 || !isComplete && len(unexposedPorts(podLabels, p.allGateways(), services)) > 0
}

// expose returns the placeholders for a gateway's Services. They have the ports of both revisions.
func (p *gatewayPlan) expose(x *index, g gateway, w gatewayWorkload, services []*corev1.Service) (objects []runtime.Object) {
	for _, committed := range services {
		if x.defined[keyOf(committed)] {
			continue
		}
		s := &corev1.Service{TypeMeta: committed.TypeMeta, ObjectMeta: markedLike(committed), Spec: *committed.Spec.DeepCopy()}
		if isGatewaysOwn(s) { // a port that the manifest lacks is lost
			s.Spec.Ports = append(s.Spec.Ports, newService("", "", nil, unexposedPorts(w.labels, p.base.gateways, services)).Spec.Ports...)
		}
		objects = append(objects, s)
	}
	if !p.needsService(g, w.labels, services) {
		return objects
	}
	ports := unexposedPorts(w.labels, p.allGateways(), services)
	targets := standardTargets(ports, services)
	p.followMovedServers(w.labels, ports, targets)
	service := w.service(ports, targets)
	service.Name = cmp.Or(w.entrance, service.Name)
	return append(objects, service)
}

// standardTargets follows Istio's default gateway, which forwards ports 80 and 443 to unprivileged ones.
// It omits a port that a Service in the input has.
func standardTargets(ports map[int32]string, services []*corev1.Service) map[int32]int32 {
	targets := map[int32]int32{}
	for port, target := range map[int32]int32{80: 8080, 443: 8443} {
		isKnown := slices.ContainsFunc(services, func(s *corev1.Service) bool { return exposes(s, port) })
		if ports[target] != "" && !isKnown && (ports[port] == "" || ports[target] != protocolTCP) {
			targets[port] = target
		}
	}
	return targets
}

// followMovedServers reports the servers that move between two ports of a missing Service. The move is harmless
// if that Service forwards one port to the other, so the placeholder does.
func (p *gatewayPlan) followMovedServers(podLabels map[string]string, ports map[int32]string, targets map[int32]int32) {
	inBase := unexposedPorts(podLabels, p.base.gateways, nil)
	for old, now := range p.editedGateways(podLabels) {
		for _, s := range old.spec.GetServers() {
			from, to := int32(s.GetPort().GetNumber()), newPortOf(s, now.spec)
			isForwarded := targets[from] == to || targets[to] == from
			canShare := inBase[to] == "" || inBase[to] == inBase[from] && inBase[to] != protocolTCP
			if ports[from] == "" || ports[to] == "" || !isForwarded && !canShare {
				continue
			}
			if !isForwarded {
				targets[from] = to
			}
			p.report(now.ref, effect.Problem("a server moves from port %d to %d, and its gateway's Service is not in the input.", from, to).
				Explain("Clients still reach the server only if that Service forwards one port to the other."))
		}
	}
}

// newPortOf returns the port to which a change moves a server, or 0.
func newPortOf(old *networking.Server, now *networking.Gateway) (port int32) {
	for _, s := range now.GetServers() {
		hasHost := func(host string) bool { return slices.Contains(s.GetHosts(), host) }
		switch {
		case !slices.ContainsFunc(old.GetHosts(), hasHost) || s.GetPort().GetProtocol() != old.GetPort().GetProtocol():
		case s.GetPort().GetNumber() == old.GetPort().GetNumber():
			return 0
		default:
			port = int32(s.GetPort().GetNumber())
		}
	}
	return port
}

// unexposedPorts returns the protocol of each server port of some pods that none of their Services exposes.
func unexposedPorts(podLabels map[string]string, gateways []gateway, services []*corev1.Service) map[int32]string {
	ports := map[int32]string{}
	for _, g := range gateways {
		if !g.selects(podLabels) {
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
func (w gatewayWorkload) service(ports map[int32]string, targets map[int32]int32) *corev1.Service {
	if targets[443] != 0 {
		ports[443] = cmp.Or(ports[443], "https")
	}
	if ports[80] != "" || targets[80] != 0 { // Istio's charts name port 80 http2, even if a server uses mutual TLS on it
		ports[80] = "http2"
	}
	service := newService(w.namespace, w.name, w.labels, ports)
	if !strings.Contains(w.name, "egress") {
		service.Spec.Type = corev1.ServiceTypeLoadBalancer
	}
	for i := range service.Spec.Ports {
		if target := targets[service.Spec.Ports[i].Port]; target != 0 {
			service.Spec.Ports[i].TargetPort = intstr.FromInt32(target)
		}
	}
	// Of two ports with one target, istiod translates only the first.
	slices.SortStableFunc(service.Spec.Ports, func(a, b corev1.ServicePort) int { return int(b.TargetPort.IntVal - a.TargetPort.IntVal) })
	return service
}
