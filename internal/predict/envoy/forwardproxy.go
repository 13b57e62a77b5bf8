package envoy

import (
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	dfpcommonv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/dynamic_forward_proxy/v3"
	dfpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/dynamic_forward_proxy/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	snidfpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/sni_dynamic_forward_proxy/v3"
)

// DNSCache is the DNS cache that a dynamic forward proxy filter shares with its cluster.
func DNSCache(host string, family clusterv3.Cluster_DnsLookupFamily) *dfpcommonv3.DnsCacheConfig {
	return &dfpcommonv3.DnsCacheConfig{Name: host + "_dfp_dns_cache", DnsLookupFamily: family}
}

// ForwardProxyFilter resolves the host that a request names.
func ForwardProxyFilter(cache *dfpcommonv3.DnsCacheConfig) *hcmv3.HttpFilter {
	return HTTPFilter("envoy.filters.http.dynamic_forward_proxy", ToAny(&dfpv3.FilterConfig{
		ImplementationSpecifier: &dfpv3.FilterConfig_DnsCacheConfig{DnsCacheConfig: cache},
	}))
}

// SNIForwardProxy resolves the host that a TLS client names; port is where it is called.
func SNIForwardProxy(cache *dfpcommonv3.DnsCacheConfig, port int) *listenerv3.Filter {
	return NetworkFilter(sniForwardProxyName, ToAny(&snidfpv3.FilterConfig{
		DnsCacheConfig: cache,
		PortSpecifier:  &snidfpv3.FilterConfig_PortValue{PortValue: uint32(port)},
	}))
}

const sniForwardProxyName = "envoy.extensions.filters.network.sni_dynamic_forward_proxy"
