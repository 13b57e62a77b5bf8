package envoy

import (
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// ClusterObjects counts the TLS contexts of a cluster.
func ClusterObjects(c *clusterv3.Cluster) (out result.EnvoyObjects) {
	const tls = "envoy.transport_sockets.tls"
	if c.GetTransportSocket().GetName() == tls {
		out.TLSContexts++
	}
	for _, match := range c.GetTransportSocketMatches() {
		if match.GetTransportSocket().GetName() == tls {
			out.TLSContexts++
		}
	}
	return out
}

// RouteConfigurationObjects counts the routes of a route configuration.
func RouteConfigurationObjects(rc *routev3.RouteConfiguration) (out result.EnvoyObjects) {
	addFilterSettings(&out, rc.GetTypedPerFilterConfig())
	for _, host := range rc.GetVirtualHosts() {
		addFilterSettings(&out, host.GetTypedPerFilterConfig())
		out.Add(RouteObjects(host.GetRoutes()))
	}
	return out
}

// RouteObjects counts routes, their regular expressions and their Lua scripts.
func RouteObjects(routes []*routev3.Route) (out result.EnvoyObjects) {
	count := func(isRegex bool) {
		if isRegex {
			out.Regexes++
		}
	}
	for _, r := range routes {
		out.Routes++
		addFilterSettings(&out, r.GetTypedPerFilterConfig())
		count(r.GetMatch().GetSafeRegex() != nil)
		count(r.GetRoute().GetRegexRewrite() != nil)
		for _, header := range r.GetMatch().GetHeaders() {
			count(header.GetStringMatch().GetSafeRegex() != nil)
		}
		for _, parameter := range r.GetMatch().GetQueryParameters() {
			count(parameter.GetStringMatch().GetSafeRegex() != nil)
		}
	}
	return out
}
