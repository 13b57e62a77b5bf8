package cluster

import (
	"net"
	"strconv"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	dfpcommonv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/dynamic_forward_proxy/v3"
	caresv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/network/dns_resolver/cares/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"
	meshconfig "istio.io/api/mesh/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// AllowAnyDNSCache is the DNS cache of ALLOW_ANY_DYNAMIC_DNS, which the
// cluster and its HTTP filter share (Istio networkfilter.go).
func AllowAnyDNSCache(view *mesh.View, p *mesh.Proxy) *dfpcommonv3.DnsCacheConfig {
	config := &dfpcommonv3.DnsCacheConfig{
		Name:            "allow_any_dfp_dns_cache",
		MaxHosts:        wrapperspb.UInt32(view.Flags.AllowAnyDynamicDNSMaxHosts),
		DnsLookupFamily: lookupFamily(p.IPs, view.Flags.DualStack),
	}
	if !p.Metadata.DNSCapture {
		return config
	}
	local := mesh.LoopbackIPv4
	if view.Behaviours.DNSProxyFamily {
		local = p.Localhosts()[0]
	}
	host, port, err := net.SplitHostPort(p.Metadata.Raw["DNS_PROXY_ADDR"])
	if err != nil {
		host, port = local, "15053"
	}
	if host == "localhost" {
		host = local
	}
	number, err := strconv.ParseUint(port, 10, 32)
	if err != nil {
		number = 15053
	}
	config.TypedDnsResolverConfig = &corev3.TypedExtensionConfig{
		Name: "envoy.network.dns_resolver.cares",
		TypedConfig: envoy.ToAny(&caresv3.CaresDnsResolverConfig{Resolvers: []*corev3.Address{{
			Address: &corev3.Address_SocketAddress{SocketAddress: &corev3.SocketAddress{
				Address: host, PortSpecifier: &corev3.SocketAddress_PortValue{PortValue: uint32(number)},
			}},
		}}}),
	}
	return config
}

// AllowAnyDynamicDNS reports the outbound policy of that name (1.31, SC-23).
func AllowAnyDynamicDNS(s *scope.Scope) bool {
	return s.Kind == mesh.SidecarProxy && s.OutboundPolicy != nil &&
		meshconfig.MeshConfig_OutboundTrafficPolicy_Mode(s.OutboundPolicy.GetMode()) == meshconfig.MeshConfig_OutboundTrafficPolicy_ALLOW_ANY_DYNAMIC_DNS
}

// ForwardProxyFamily is the address family that a DYNAMIC_DNS cache asks for.
func ForwardProxyFamily(view *mesh.View, p *mesh.Proxy) clusterv3.Cluster_DnsLookupFamily {
	if !view.Behaviours.DynamicDNSFamily {
		return clusterv3.Cluster_V4_ONLY
	}
	return lookupFamily(p.IPs, view.Flags.DualStack)
}
