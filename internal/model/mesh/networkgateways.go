package mesh

import (
	"hash/crc32"
	"net/netip"
	"slices"
	"strconv"

	meshconfig "istio.io/api/mesh/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const (
	gatewayPortLabel       = "networking.istio.io/gatewayPort"
	nodeSelectorAnnotation = "traffic.istio.io/nodeSelector"
	gatewayMTLSPort        = 15443
	gatewayHBONEPort       = 15008
)

// NetworkGateway is one address through which other networks reach a network.
type NetworkGateway struct {
	Network   string
	Cluster   string // empty for an address in meshNetworks
	Address   string // IP address or DNS name; empty if the gateway uses node addresses, which are not read
	Port      int    // for Istio mutual TLS; 0 if the gateway accepts only HBONE
	HBONEPort int    // 0 if the gateway does not accept HBONE

	Object  result.Ref // the Service or Gateway; zero for an address in meshNetworks
	Service *Service   // nil unless Object is a Service
}

// GatewayIP returns the IP address of a network gateway, which is not valid for a DNS name. With SharesGlobalServices,
// a gateway that does not resolve leaves its network without endpoints, so each name is assumed to have one address.
func (v *View) GatewayIP(address string) netip.Addr {
	ip, err := netip.ParseAddr(address)
	if err == nil || address == "" || !v.SharesGlobalServices() {
		return ip
	}
	sum := crc32.ChecksumIEEE([]byte(address + "."))
	return netip.AddrFrom4([4]byte{198, 18, byte(sum >> 8), byte(sum)}) // reserved by RFC 2544
}

// NetworkGateways lists the east-west gateways of all clusters, with those of one object next to each other
// (NET-3; Istio pilot/pkg/serviceregistry/kube/controller/network.go). It scans all Services.
func (v *View) NetworkGateways() []NetworkGateway {
	var out []NetworkGateway
	networks := v.Networks.GetNetworks()
	for _, name := range sortedKeys(networks) {
		for _, g := range networks[name].GetGateways() {
			if g.GetAddress() != "" {
				out = append(out, NetworkGateway{Network: name, Address: g.GetAddress(), Port: int(g.GetPort())})
			}
		}
	}
	registries := v.registries
	if registries == nil {
		registries = []*View{v}
	}
	for _, r := range registries {
		named := r.registryGateways()
		for _, s := range r.Services {
			if s.Spec != nil {
				out = append(out, r.serviceGateways(s, named[s.Host])...)
			}
		}
		for i := 0; r.Home != nil && r.Flags.GatewayAPINetworkGateways && i < len(r.Home.Snapshot.Routing); i++ {
			out = append(out, r.resourceGateways(&r.Home.Snapshot.Routing[i])...)
		}
	}
	return out
}

// registryGateways maps each registryServiceName to its gateways, without addresses. Only networks
// whose fromRegistry names this cluster apply.
func (v *View) registryGateways() map[string][]NetworkGateway {
	out := map[string][]NetworkGateway{}
	networks := v.Networks.GetNetworks()
	for _, name := range sortedKeys(networks) {
		if !slices.ContainsFunc(networks[name].GetEndpoints(), func(e *meshconfig.Network_NetworkEndpoints) bool {
			return e.GetFromRegistry() == v.Cluster
		}) {
			continue
		}
		for _, g := range networks[name].GetGateways() {
			host := g.GetRegistryServiceName()
			out[host] = append(out[host], NetworkGateway{Network: name, Port: int(g.GetPort())})
		}
	}
	return out
}

// serviceGateways returns the gateways at a Service's external addresses. Its network label takes precedence over meshNetworks.
func (v *View) serviceGateways(s *Service, gateways []NetworkGateway) []NetworkGateway {
	if s.Labels[networkLabel] != "" {
		gateways = v.labeledGateways(s)
	}
	if len(gateways) == 0 {
		return nil
	}
	addresses := slices.Concat(s.Balancers, s.Spec.ExternalIPs)
	_, selectsNodes := s.Annotations[nodeSelectorAnnotation]
	onNodes := selectsNodes && s.Spec.Type == corev1.ServiceTypeNodePort
	if onNodes && len(addresses) == 0 {
		addresses = []string{""}
	}
	var out []NetworkGateway
	for _, g := range gateways {
		g.Cluster, g.Object, g.Service = v.Cluster, s.Ref, s
		if i := slices.IndexFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return int(p.Port) == g.Port }); onNodes && i >= 0 {
			g.Port = int(s.Spec.Ports[i].NodePort)
		}
		for _, g.Address = range addresses {
			out = append(out, g)
		}
	}
	return out
}

// labeledGateways returns the gateway that a Service's labels declare, if the Service has a port for it.
func (v *View) labeledGateways(s *Service) []NetworkGateway {
	g := NetworkGateway{Network: s.Labels[networkLabel], Port: gatewayMTLSPort}
	if port, err := strconv.Atoi(s.Labels[gatewayPortLabel]); err == nil {
		g.Port = port
	}
	if s.Port(gatewayHBONEPort) != nil {
		g.HBONEPort = gatewayHBONEPort
	}
	if v.Behaviours.NetworkGatewayPorts && s.Port(g.Port) == nil {
		if g.Port = 0; g.HBONEPort == 0 {
			return nil
		}
	}
	return []NetworkGateway{g}
}

// resourceGateways returns the gateways that a Gateway API Gateway declares in spec.addresses.
// The class istio-remote applies only in the config cluster (NET-4).
func (v *View) resourceGateways(object *snapshot.Routing) []NetworkGateway {
	spec, ok := object.Spec.(*gatewayv1.GatewaySpec)
	if !ok || object.Labels[networkLabel] == "" || v.remote && spec.GatewayClassName == "istio-remote" {
		return nil
	}
	var out []NetworkGateway
	for _, address := range spec.Addresses {
		if t := address.Type; address.Value == "" || t != nil && *t != gatewayv1.IPAddressType && *t != gatewayv1.HostnameAddressType {
			continue
		}
		for i := range spec.Listeners {
			l := &spec.Listeners[i]
			g := NetworkGateway{
				Network: object.Labels[networkLabel], Cluster: v.Cluster, Address: address.Value, Port: int(l.Port), Object: object.Ref(),
			}
			if gatewayapi.IsAutoPassthrough(&object.Meta, l) {
				out = append(out, g)
			}
			if l.Protocol == "HBONE" {
				g.HBONEPort = g.Port
				if v.Behaviours.GatewaysByProtocol {
					g.Port = 0
				}
				out = append(out, g)
			}
		}
	}
	return out
}
