package filter

import (
	"slices"
	"time"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	mutationrulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	statev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/common/set_filter_state/v3"
	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	httpstatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/set_filter_state/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tcpstatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/set_filter_state/v3"
	tcpproxyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

const (
	localAddressState  = "envoy.filters.listener.original_dst.local_ip"
	peerAddressState   = "io.istio.peer_direct_remote_ip"
	remoteAddressState = "envoy.filters.listener.original_dst.remote_ip"
	peerMetadataType   = "type.googleapis.com/io.istio.http.peer_metadata.Config"
	// doubleHBONETarget is the filter state key with the service that both nested tunnels ask for.
	doubleHBONETarget = "istio.double_hbone.hbone_target_address"
)

// TunnelLookups returns the lookups for a sidecar's filter chains inside HBONE tunnels (AMB-13).
func (b *Builder) TunnelLookups(p *mesh.Proxy) *Lookups {
	look, tunneled := *b.Lookups(p, Inbound), b.policyFilters(p, nil, true)
	look.rbacHTTP, look.rbacTCP = tunneled.rbacHTTP, tunneled.rbacTCP
	if b.View.Behaviours.HBONE.CustomPolicyState {
		look.policyFilters = tunneled
	}
	return &look
}

// readIdentityFromState makes a principal match the identity of the tunnel's client. A connection inside a tunnel has no
// certificate of its own.
func readIdentityFromState(principal *rbacv3.Principal) {
	if authenticated := principal.GetAuthenticated(); authenticated != nil {
		principal.Identifier = &rbacv3.Principal_FilterState{FilterState: &matcherv3.FilterStateMatcher{
			Key: envoy.PeerPrincipalState, Matcher: &matcherv3.FilterStateMatcher_StringMatch{StringMatch: authenticated.GetPrincipalName()},
		}}
	}
	if negated := principal.GetNotId(); negated != nil {
		readIdentityFromState(negated)
	}
	for _, inner := range slices.Concat(principal.GetAndIds().GetIds(), principal.GetOrIds().GetIds()) {
		readIdentityFromState(inner)
	}
}

// addressFromState tests whether a tunnel's client is inside or outside the ranges of a source.ip condition. It fails
// closed: without the filter state, the result matches in every policy except ALLOW. It is empty if ranges is nil.
func addressFromState(ranges *rbacv3.Principal, outside, allow bool) []*rbacv3.Principal {
	if ranges == nil {
		return nil
	}
	match := &matcherv3.AddressMatcher{InvertMatch: outside == allow}
	for _, id := range ranges.GetOrIds().GetIds() {
		cidr := id.GetDirectRemoteIp()
		match.Ranges = append(match.Ranges, &xdscorev3.CidrRange{AddressPrefix: cidr.GetAddressPrefix(), PrefixLen: cidr.GetPrefixLen()})
	}
	principal := &rbacv3.Principal{Identifier: &rbacv3.Principal_FilterState{FilterState: &matcherv3.FilterStateMatcher{
		Key: peerAddressState, Matcher: &matcherv3.FilterStateMatcher_AddressMatch{AddressMatch: match},
	}}}
	if !allow {
		principal = principalNot(principal)
	}
	return []*rbacv3.Principal{principal}
}

// clientIdentityFilter writes the identity of the tunnel's client to x-forwarded-client-cert.
func clientIdentityFilter(kind mesh.ProxyKind, overwrite bool) *hcmv3.HttpFilter {
	header := setHeader("x-forwarded-client-cert", "By="+readState("io.istio.local_principal")+";URI="+readState(envoy.PeerPrincipalState))
	if !overwrite {
		header.AppendAction = corev3.HeaderValueOption_APPEND_IF_EXISTS_OR_ADD
	}
	mutations := &mutationv3.Mutations{
		RequestMutations: []*mutationrulesv3.HeaderMutation{{Action: &mutationrulesv3.HeaderMutation_Append{Append: header}}},
	}
	return envoy.HTTPFilter("istio."+kind.String()+".xfcc_client_identity", envoy.ToAny(&mutationv3.HeaderMutation{Mutations: mutations}))
}

// sidecarIdentityFilters returns the clientIdentityFilter of a sidecar's chain inside a tunnel, if it has one.
func (b *Builder) sidecarIdentityFilters(o ManagerOptions) []*hcmv3.HttpFilter {
	mode := o.Base.GetForwardClientCertDetails()
	overwrite := mode == hcmv3.HttpConnectionManager_SANITIZE_SET
	if !o.TunneledPort || !b.View.Behaviours.HBONE.SidecarIdentityHeader || !overwrite && mode != hcmv3.HttpConnectionManager_APPEND_FORWARD {
		return nil
	}
	return []*hcmv3.HttpFilter{clientIdentityFilter(mesh.SidecarProxy, overwrite)}
}

// TerminateTunnel returns the filter that accepts HTTP CONNECT and passes the payload to main_internal
// (AMB-13; Istio pilot/pkg/networking/core/listener_waypoint.go).
func (b *Builder) TerminateTunnel(p *mesh.Proxy) *listenerv3.Filter {
	headers := HeadersOf(p, Inbound)
	m := headers.Base()
	m.StatPrefix, m.UseRemoteAddress, m.StreamIdleTimeout = envoy.ConnectTerminate, wrapperspb.Bool(false), durationpb.New(0)
	m.RouteSpecifier = &hcmv3.HttpConnectionManager_RouteConfig{RouteConfig: connectRoutes()}
	m.UpgradeConfigs = []*hcmv3.HttpConnectionManager_UpgradeConfig{{UpgradeType: "CONNECT"}}
	m.ForwardClientCertDetails = headers.ForwardedClientCert
	m.SetCurrentClientCertDetails = &hcmv3.HttpConnectionManager_SetCurrentClientCertDetails{
		Subject: wrapperspb.Bool(true), Uri: true, Dns: true,
	}
	m.Http2ProtocolOptions = &corev3.Http2ProtocolOptions{
		AllowConnect: true, MaxConcurrentStreams: wrapperspb.UInt32(100),
		ConnectionKeepalive: &corev3.KeepaliveSettings{Interval: durationpb.New(10 * time.Second), Timeout: durationpb.New(20 * time.Second)},
	}
	if b.View.Behaviours.HBONE.TerminationLogs {
		m.AccessLog = restrictLogs(b.Lookups(p, Inbound).tunnelLog, errorResponses)
	}
	m.HttpFilters = append(b.layeredPolicies(p), b.downstreamPeerFilter(), tunnelStateFilter(p))
	if p.IsAmbientGateway() {
		m.HttpFilters = append(m.HttpFilters, requestSourceFilter(p))
	}
	m.HttpFilters = append(m.HttpFilters, envoy.RouterFilters[headers.SuppressDebugHeaders])
	return envoy.NetworkFilter(envoy.ConnectionManager, envoy.ToAny(m))
}

func connectRoutes() *routev3.RouteConfiguration {
	upgrade := &routev3.RouteAction_UpgradeConfig{UpgradeType: "CONNECT", ConnectConfig: &routev3.RouteAction_UpgradeConfig_ConnectConfig{}}
	connect := &routev3.Route{
		Match: &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_ConnectMatcher_{ConnectMatcher: &routev3.RouteMatch_ConnectMatcher{}}},
		Action: &routev3.Route_Route{Route: &routev3.RouteAction{
			ClusterSpecifier: &routev3.RouteAction_Cluster{Cluster: envoy.MainInternal},
			UpgradeConfigs:   []*routev3.RouteAction_UpgradeConfig{upgrade},
		}},
	}
	return &routev3.RouteConfiguration{
		Name: "default", VirtualHosts: []*routev3.VirtualHost{{Name: "default", Domains: []string{"*"}, Routes: []*routev3.Route{connect}}},
	}
}

// layeredPolicies enforce the L4 rules of the policies that select the proxy's own pod on the CONNECT request.
func (b *Builder) layeredPolicies(p *mesh.Proxy) (out []*hcmv3.HttpFilter) {
	if !b.View.Flags.LayeredWaypointPolicies {
		return nil
	}
	policies := b.authorizationPolicies(asWorkload(p), nil)
	for _, kind := range rbacActions {
		if of := policies[kind.action]; len(of) > 0 {
			out = append(out, httpRBAC(b.rbacBuilder(false).rules(of, kind.envoy, true)))
		}
	}
	return out
}

// asWorkload returns a proxy to which policies attach as they do to an ordinary pod with the same labels.
func asWorkload(p *mesh.Proxy) *mesh.Proxy {
	return &mesh.Proxy{View: p.View, Kind: mesh.SidecarProxy, Namespace: p.Namespace, Labels: p.Labels}
}

// peerMethods lists ways to discover or propagate peer metadata.
func peerMethods(names ...string) (out []any) {
	for _, name := range names {
		out = append(out, map[string]any{name: map[string]any{}})
	}
	return out
}

func (b *Builder) downstreamPeerFilter() *hcmv3.HttpFilter {
	config := map[string]any{"downstream_discovery": peerMethods("workload_discovery"), "shared_with_upstream": true}
	if b.View.Flags.AmbientBaggage {
		config["downstream_discovery"], config["downstream_propagation"] = peerMethods("workload_discovery", "baggage"), peerMethods("baggage")
	}
	return envoy.HTTPFilter("waypoint_downstream_peer_metadata", envoy.TypedStruct(peerMetadataType, config))
}

// tunnelStateFilter passes the tunnel's addresses and identities to the internal listener.
func tunnelStateFilter(p *mesh.Proxy) *hcmv3.HttpFilter {
	values := []*statev3.FilterStateValue{stateValue(localAddressState, "", "%REQ(:AUTHORITY)%")}
	if p.View.Behaviours.HBONE.AuthorityState {
		values = append(values, stateValue(envoy.AuthorityState, stringFactory(p), "%REQ(:AUTHORITY)%"))
	}
	values = append(values, stateValue(remoteAddressState, "", "%DOWNSTREAM_REMOTE_ADDRESS%"))
	if p.View.Behaviours.HBONE.SourceAddressState {
		values = append(values, stateValue(peerAddressState, remoteAddressState, "%DOWNSTREAM_DIRECT_REMOTE_ADDRESS%"))
	}
	values = append(values,
		stateValue(envoy.PeerPrincipalState, stringFactory(p), "%DOWNSTREAM_PEER_URI_SAN%"),
		stateValue("io.istio.local_principal", stringFactory(p), "%DOWNSTREAM_LOCAL_URI_SAN%"))
	return envoy.HTTPFilter("connect_authority", envoy.ToAny(&httpstatev3.Config{OnRequestHeaders: values}))
}

func stringFactory(p *mesh.Proxy) string {
	if p.View.Behaviours.HBONE.HashableState && p.VersionAtLeast(1, 29, 2) {
		return "istio.hashable_string"
	}
	return "envoy.string"
}

// stateValue sets filter state that the next internal listener can read.
func stateValue(key, factory, format string) *statev3.FilterStateValue {
	source := &corev3.DataSource{Specifier: &corev3.DataSource_InlineString{InlineString: format}}
	return &statev3.FilterStateValue{
		Key: &statev3.FilterStateValue_ObjectKey{ObjectKey: key}, FactoryKey: factory, SharedWithUpstream: statev3.FilterStateValue_ONCE,
		Value: &statev3.FilterStateValue_FormatString{FormatString: &corev3.SubstitutionFormatString{
			Format: &corev3.SubstitutionFormatString_TextFormatSource{TextFormatSource: source},
		}},
	}
}

func readState(key string) string { return "%FILTER_STATE(" + key + ":PLAIN)%" }

func stateFilter(name string, values ...*statev3.FilterStateValue) *listenerv3.Filter {
	return envoy.NetworkFilter(name, envoy.ToAny(&tcpstatev3.Config{OnNewConnection: values}))
}

// OriginateTunnel returns the filters of the listener connect_originate, or of its inner or outer variant. They wrap a
// connection in HTTP CONNECT and send it to the cluster of the same name (AMB-10, WP-7). The listener
// forward_inner_connect receives a tunnel that is already wrapped (AMC-12).
func (b *Builder) OriginateTunnel(p *mesh.Proxy, class Class, listener string) (out []*listenerv3.Filter) {
	connect := &tcpproxyv3.TcpProxy_TunnelingConfig{Hostname: readState(doubleHBONETarget)}
	switch listener {
	case envoy.InnerConnectOriginate:
		gateway := stateValue(localAddressState, "", "%DYNAMIC_METADATA(envoy.filters.listener.original_dst:local)%")
		target := stateValue(doubleHBONETarget, stringFactory(p), "%DYNAMIC_METADATA(istio:double_hbone:hbone_target_address)%")
		gateway.SharedWithUpstream, target.SharedWithUpstream = statev3.FilterStateValue_TRANSITIVE, statev3.FilterStateValue_TRANSITIVE
		out = append(out, stateFilter("propagate_endpoint_metadata", gateway, target))
		connect.HeadersToAdd = append(connect.HeadersToAdd, setHeader("x-forwarded-network", p.Network))
	case envoy.OuterConnectOriginate:
		connect.HeadersToAdd = append(connect.HeadersToAdd, setHeader(sourceHeader, TunnelSource(p)))
	case envoy.ForwardInnerConnect:
		connect = nil
	default:
		connect.Hostname = "%DOWNSTREAM_LOCAL_ADDRESS%"
	}
	if b.View.Flags.AmbientBaggage && connect != nil && listener != envoy.OuterConnectOriginate {
		const key = "io.istio.baggage"
		connect.PropagateResponseHeaders = true
		connect.HeadersToAdd = append(connect.HeadersToAdd, setHeader("baggage", readState(key)))
		out = append(out, envoy.NetworkFilter("upstream_hbone_peer_metadata",
			envoy.TypedStruct("type.googleapis.com/envoy.extensions.network_filters.peer_metadata.Config", map[string]any{"baggage_key": key})))
	}
	look := b.Lookups(p, class)
	logs := restrictLogs(look.tunnelLog, failedConnections)
	if listener == envoy.ForwardInnerConnect && look.usesMeshLog {
		logs = look.TCPLog
	}
	return append(out, envoy.NetworkFilter(envoy.TCPProxy, envoy.ToAny(&tcpproxyv3.TcpProxy{
		StatPrefix: listener, ClusterSpecifier: &tcpproxyv3.TcpProxy_Cluster{Cluster: listener}, TunnelingConfig: connect, AccessLog: logs,
	})))
}

func setHeader(name, value string) *corev3.HeaderValueOption {
	return &corev3.HeaderValueOption{
		Header: &corev3.HeaderValue{Key: name, Value: value}, AppendAction: corev3.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD,
	}
}

// Tunnels log only their own failures, because the traffic inside them is logged separately.
var (
	failedConnections = &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_ResponseFlagFilter{
		ResponseFlagFilter: &accesslogv3.ResponseFlagFilter{Flags: []string{"UF"}},
	}}
	errorResponses = &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_StatusCodeFilter{
		StatusCodeFilter: &accesslogv3.StatusCodeFilter{Comparison: &accesslogv3.ComparisonFilter{
			Op: accesslogv3.ComparisonFilter_GE, Value: &corev3.RuntimeUInt32{DefaultValue: 400, RuntimeKey: "istio.io/unset"},
		}},
	}}
)
