package calls

import (
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	tcpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
)

// WaitsForData reports whether the branch's listener forwards a connection to a port only after the client has sent data.
func (b *Branch) WaitsForData(port uint16) bool {
	l := listener{message: messageAt[*listenerv3.Listener](b, Listener)}
	timeout := l.message.GetListenerFiltersTimeout() // the default is 15 seconds, and 0 disables it
	continues := l.message.GetContinueOnListenerFiltersTimeout() && (timeout == nil || timeout.AsDuration() > 0)
	return !continues && (l.has("tls_inspector", port) || l.has("http_inspector", port))
}

// AltersTraffic reports whether the proxy tunnels the connection, or edits or diverts any request of the branch's virtual host.
// Settings such as timeouts and retries alter nothing.
func (b *Branch) AltersTraffic() bool {
	host := messageAt[*routev3.VirtualHost](b, VirtualHost)
	if host == nil {
		return slices.ContainsFunc(messageAt[*listenerv3.FilterChain](b, Chain).GetFilters(), opensTunnel)
	}
	alters := func(r *routev3.Route) bool {
		return editsHeaders(r) || !forwardsUnchanged(r.GetRoute(), b.Outcome.Cluster)
	}
	return editsHeaders(host) || slices.ContainsFunc(host.GetRoutes(), alters)
}

func opensTunnel(f *listenerv3.Filter) bool {
	proxy, _ := unpack(f.GetTypedConfig(), (*tcpv3.TcpProxy)(nil)).(*tcpv3.TcpProxy)
	return proxy.GetTunnelingConfig() != nil
}

// forwardsUnchanged is false for a nil action, as in a redirect or a direct response.
func forwardsUnchanged(action *routev3.RouteAction, cluster string) bool {
	if action.GetPrefixRewrite() != "" || action.GetRegexRewrite() != nil || action.GetHostRewriteSpecifier() != nil {
		return false
	}
	if action.GetWeightedClusters() == nil {
		return action.GetCluster() == cluster
	}
	return !slices.ContainsFunc(action.GetWeightedClusters().GetClusters(), func(w *routev3.WeightedCluster_ClusterWeight) bool {
		return w.GetName() != cluster || w.GetHostRewriteLiteral() != "" || editsHeaders(w)
	})
}

// headerSettings is a virtual host, a route or a weighted cluster.
type headerSettings interface {
	GetRequestHeadersToAdd() []*corev3.HeaderValueOption
	GetRequestHeadersToRemove() []string
	GetResponseHeadersToAdd() []*corev3.HeaderValueOption
	GetResponseHeadersToRemove() []string
}

func editsHeaders(s headerSettings) bool {
	added := len(s.GetRequestHeadersToAdd()) + len(s.GetResponseHeadersToAdd())
	removed := len(s.GetRequestHeadersToRemove()) + len(s.GetResponseHeadersToRemove())
	return added+removed > 0
}
