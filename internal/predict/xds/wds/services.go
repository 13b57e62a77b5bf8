package wds

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// appProtocols has the values of istio.workload.AppProtocol.
var appProtocols = map[mesh.Protocol]uint8{mesh.HTTP: 1, mesh.HTTP2: 2, mesh.GRPC: 3, mesh.TCP: 4, mesh.TLS: 5, mesh.HTTPS: 5}

// addServices implements ZT-3.
func (b *builder) addServices() {
	for _, model := range b.view.Ambient.Services {
		s := b.newService(model)
		b.Services = append(b.Services, s)
		b.servicesByHost[s.Hostname] = append(b.servicesByHost[s.Hostname], s)
		b.selectingServices.add(s.Namespace, model.Selector, s)
	}
	for _, services := range b.servicesByHost {
		i := slices.IndexFunc(services, func(s *Service) bool { return s.Model.Kubernetes })
		if i < 0 {
			i = slices.IndexFunc(services, func(s *Service) bool { return !s.NamespaceOnly })
		}
		if i >= 0 {
			services[i].Canonical = b.view.Behaviours.Ambient.CanonicalServices
		}
	}
	sortByName(b.Services)
}

func (b *builder) newService(model *mesh.Service) *Service {
	binding, behaviors := b.view.ServiceWaypoint(model), b.view.Behaviours.Ambient
	s := &Service{
		Name: model.ObjectName, Namespace: model.Namespace, Hostname: model.Host, Network: b.view.Ambient.Network,
		Waypoint: b.addressOf(binding.Waypoint), IngressUseWaypoint: binding.Ingress && behaviors.ServiceIngressField,
		LoadBalancing: b.loadBalancing(model), NamespaceOnly: model.Visibility == mesh.NamespaceOnly,
		Global: b.view.SharesGlobalServices() && b.view.IsGlobal(model), Source: model.Object(), Model: model,
		name: model.Namespace + "/" + model.Host,
	}
	if binding.Canary != nil {
		s.WeightedWaypoints = []WeightedWaypoint{{s.Waypoint, 100 - binding.CanaryWeight}, {b.addressOf(binding.Canary), binding.CanaryWeight}}
	}
	for i, port := range model.Ports {
		p := Port{ServicePort: uint32(port.Number), TargetPort: uint32(port.TargetPort)}
		if model.Kubernetes {
			p.TargetPort = uint32(model.Spec.Ports[i].TargetPort.IntVal)
		}
		if p.TargetPort == 0 && (!model.Kubernetes || model.Spec.Ports[i].TargetPort.StrVal == "") {
			p.TargetPort = p.ServicePort // for a Service, this is the API server's default
		}
		if behaviors.TCPAppProtocols || behaviors.AppProtocols && port.Protocol.IsHTTP() {
			p.AppProtocol = appProtocols[port.Protocol]
		}
		s.Ports = append(s.Ports, p)
	}
	if model.Kubernetes {
		s.Addresses, s.IPFamilies = parsePrefixes(model.VIPs), ipFamilies(model.Spec.IPFamilies)
		return s
	}
	s.SubjectAltNames = model.Entry.Spec.GetSubjectAltNames()
	for _, prefix := range parsePrefixes(model.Entry.Spec.GetAddresses()) {
		s.Addresses = append(s.Addresses, prefix.Masked())
	}
	if len(s.Addresses) == 0 && b.view.Flags.IPAutoallocate && (!hostname.IsWildcard(s.Hostname) || model.Resolution == mesh.DynamicDNS) {
		s.Addresses = parsePrefixes([]string{model.AutoV4, model.AutoV6})
	}
	return s
}

func (b *builder) loadBalancing(model *mesh.Service) LoadBalancing {
	lb := LoadBalancing{AllowUnhealthy: model.PublishNotReady}
	switch distribution := model.TrafficDistribution; {
	case !model.Kubernetes && model.Resolution == mesh.Passthrough && b.view.Behaviours.Ambient.PassthroughServices:
		lb.Mode, lb.AllowUnhealthy = Passthrough, true
	case model.NodeLocal:
		lb.Mode, lb.RoutingPreference = Strict, []uint32{SameNode}
	case distribution == mesh.PreferSameZone && !b.view.Behaviours.Ambient.PreferCloseIsZone:
		lb.Mode, lb.RoutingPreference = Failover, []uint32{sameNetwork, sameRegion, SameZone, sameSubzone}
	case distribution == mesh.PreferSameZone:
		lb.Mode, lb.RoutingPreference = Failover, []uint32{sameNetwork, sameRegion, SameZone}
	case distribution == mesh.PreferSameNode:
		lb.Mode, lb.RoutingPreference = Failover, []uint32{sameNetwork, sameRegion, SameZone, sameSubzone, SameNode}
	}
	return lb
}

func ipFamilies(families []corev1.IPFamily) IPFamilies {
	switch {
	case len(families) == 0:
		return 0
	case len(families) > 1:
		return DualStack
	case families[0] == corev1.IPv4Protocol:
		return IPv4Only
	}
	return IPv6Only
}

func (b *builder) addressOf(w *mesh.Waypoint) *GatewayAddress {
	switch {
	case w == nil:
		return nil
	case w.Host != "":
		return &GatewayAddress{Namespace: w.Namespace, Hostname: w.Host, Gateway: w}
	}
	return &GatewayAddress{Network: b.view.Ambient.Network, Address: w.IP, Gateway: w}
}

// parsePrefixes reads addresses and ranges. Like istiod, it skips other values.
func parsePrefixes(values []string) (out []netip.Prefix) {
	for _, value := range values {
		if ip, err := netip.ParseAddr(value); err == nil {
			out = append(out, netip.PrefixFrom(ip, ip.BitLen()))
		} else if prefix, err := netip.ParsePrefix(value); err == nil {
			out = append(out, prefix)
		}
	}
	return out
}

// portNames returns the name of a port and of its target. Of several ports with one number, istiod uses the last.
func (s *Service) portNames(number uint32) (name, target string) {
	for i, port := range s.Model.Ports {
		if uint32(port.Number) == number {
			if name = port.Name; s.Model.Kubernetes {
				target = s.Model.Spec.Ports[i].TargetPort.StrVal
			}
		}
	}
	return name, target
}

// Uses reports whether the health of an endpoint lets ztunnel use it.
func (s *Service) Uses(w *Workload) bool { return !w.Unhealthy || s.LoadBalancing.AllowUnhealthy }
