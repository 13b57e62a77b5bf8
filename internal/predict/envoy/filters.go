package envoy

import (
	"slices"
	"strings"

	udpav1 "github.com/cncf/xds/go/udpa/type/v1"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	corsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/cors/v3"
	faultv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/fault/v3"
	grpcstatsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/grpc_stats/v3"
	grpcwebv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/grpc_web/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	statefulsessionv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/stateful_session/v3"
	httpinspectorv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/listener/http_inspector/v3"
	originaldstv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/listener/original_dst/v3"
	originalsrcv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/listener/original_src/v3"
	proxyprotocolv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/listener/proxy_protocol/v3"
	tlsinspectorv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/listener/tls_inspector/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
	alpn "istio.io/api/envoy/config/filter/http/alpn/v2alpha1"
)

// Names of filters (Istio pkg/wellknown, pilot/pkg/xds/filters).
const (
	ConnectionManager = "envoy.filters.network.http_connection_manager"
	TCPProxy          = "envoy.filters.network.tcp_proxy"
	HTTPRBAC          = "envoy.filters.http.rbac"
	TCPRBAC           = "envoy.filters.network.rbac"
	HTTPExtAuthz      = "envoy.filters.http.ext_authz"
	TCPExtAuthz       = "envoy.filters.network.ext_authz"
	JWTAuthn          = "envoy.filters.http.jwt_authn"
	MetadataExchange  = "istio.metadata_exchange"
	Stats             = "istio.stats"

	peerMetadataType     = "type.googleapis.com/io.istio.http.peer_metadata.Config"
	metadataExchangeType = "type.googleapis.com/envoy.tcp.metadataexchange.config.MetadataExchange"
)

// ToAny packs a message as istiod does: by the deterministic encoding.
func ToAny(m proto.Message) *anypb.Any {
	value, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		value = nil // strings that are not UTF-8: istiod sends an empty config too
	}
	return &anypb.Any{
		TypeUrl: "type.googleapis.com/" + string(m.ProtoReflect().Descriptor().FullName()),
		Value:   value,
	}
}

// TypedStruct packs fields for a message that only Istio's Envoy knows.
func TypedStruct(typeURL string, fields map[string]any) *anypb.Any {
	value, err := structpb.NewStruct(fields)
	if err != nil {
		value = &structpb.Struct{}
	}
	return ToAny(&udpav1.TypedStruct{TypeUrl: typeURL, Value: value})
}

// HTTPFilter is a filter of a connection manager.
func HTTPFilter(name string, config *anypb.Any) *hcmv3.HttpFilter {
	return &hcmv3.HttpFilter{Name: name, ConfigType: &hcmv3.HttpFilter_TypedConfig{TypedConfig: config}}
}

// NetworkFilter is a filter of a filter chain.
func NetworkFilter(name string, config *anypb.Any) *listenerv3.Filter {
	return &listenerv3.Filter{Name: name, ConfigType: &listenerv3.Filter_TypedConfig{TypedConfig: config}}
}

func listenerFilter(name string, config *anypb.Any) *listenerv3.ListenerFilter {
	return &listenerv3.ListenerFilter{Name: name, ConfigType: &listenerv3.ListenerFilter_TypedConfig{TypedConfig: config}}
}

// Filters that are the same everywhere. They are shared and never changed.
var (
	CORSFilter    = HTTPFilter("envoy.filters.http.cors", ToAny(&corsv3.Cors{}))
	FaultFilter   = HTTPFilter("envoy.filters.http.fault", ToAny(&faultv3.HTTPFault{}))
	GRPCWebFilter = HTTPFilter("envoy.filters.http.grpc_web", ToAny(&grpcwebv3.GrpcWeb{}))

	GRPCStatsFilter = HTTPFilter("envoy.filters.http.grpc_stats", ToAny(&grpcstatsv3.FilterConfig{
		EmitFilterState: true,
		PerMethodStatSpecifier: &grpcstatsv3.FilterConfig_StatsForAllMethods{
			StatsForAllMethods: wrapperspb.Bool(false),
		},
	}))

	ALPNFilter = HTTPFilter("istio.alpn", ToAny(&alpn.FilterConfig{AlpnOverride: []*alpn.FilterConfig_AlpnOverride{
		{UpstreamProtocol: alpn.FilterConfig_HTTP10, AlpnOverride: []string{"istio-http/1.0", "istio", "http/1.0"}},
		{UpstreamProtocol: alpn.FilterConfig_HTTP11, AlpnOverride: []string{"istio-http/1.1", "istio", "http/1.1"}},
		{UpstreamProtocol: alpn.FilterConfig_HTTP2, AlpnOverride: []string{"istio-h2", "istio", "h2"}},
	}}))

	StatefulSessionFilter = HTTPFilter("envoy.filters.http.stateful_session", ToAny(&statefulsessionv3.StatefulSession{}))

	RouterFilters = map[bool]*hcmv3.HttpFilter{
		false: HTTPFilter("envoy.filters.http.router", ToAny(&routerv3.Router{})),
		true:  HTTPFilter("envoy.filters.http.router", ToAny(&routerv3.Router{SuppressEnvoyHeaders: true})),
	}

	TLSInspector = listenerFilter("envoy.filters.listener.tls_inspector", ToAny(&tlsinspectorv3.TlsInspector{
		InitialReadBufferSize: wrapperspb.UInt32(512),
	}))
	HTTPInspector = listenerFilter("envoy.filters.listener.http_inspector", ToAny(&httpinspectorv3.HttpInspector{}))
	OriginalDst   = listenerFilter("envoy.filters.listener.original_dst", ToAny(&originaldstv3.OriginalDst{}))
	OriginalSrc   = listenerFilter("envoy.filters.listener.original_src", ToAny(&originalsrcv3.OriginalSrc{Mark: 1337}))
	ProxyProtocol = listenerFilter("envoy.filters.listener.proxy_protocol", ToAny(&proxyprotocolv3.ProxyProtocol{}))
)

// ExchangeFilters are the metadata exchange filters of one istiod (SIZE-15,
// FLAG-51, FLAG-52; Istio pilot/pkg/xds/filters/filters.go).
type ExchangeFilters struct {
	Inbound, Outbound, OutboundSkipHeaders *hcmv3.HttpFilter
	TCP                                    *listenerv3.Filter
}

// NewExchangeFilters makes the filters; additional is
// PILOT_MX_ADDITIONAL_LABELS, comma separated.
func NewExchangeFilters(additional string) *ExchangeFilters {
	discovery := []any{
		map[string]any{"istio_headers": map[string]any{}},
		map[string]any{"workload_discovery": map[string]any{}},
	}
	propagation := func(headers map[string]any) []any {
		return []any{map[string]any{"istio_headers": headers}}
	}
	with := func(fields map[string]any) map[string]any {
		if additional == "" {
			return fields
		}
		labels := strings.Split(additional, ",")
		slices.Sort(labels)
		var list []any
		for _, l := range slices.Compact(labels) {
			list = append(list, l)
		}
		fields["additional_labels"] = list
		return fields
	}
	peer := func(fields map[string]any) *hcmv3.HttpFilter {
		return HTTPFilter(MetadataExchange, TypedStruct(peerMetadataType, with(fields)))
	}
	return &ExchangeFilters{
		Inbound: peer(map[string]any{
			"downstream_discovery":   discovery,
			"downstream_propagation": propagation(map[string]any{}),
		}),
		Outbound: peer(map[string]any{
			"upstream_discovery":   discovery,
			"upstream_propagation": propagation(map[string]any{}),
		}),
		OutboundSkipHeaders: peer(map[string]any{
			"upstream_discovery":   discovery,
			"upstream_propagation": propagation(map[string]any{"skip_external_clusters": true}),
		}),
		TCP: NetworkFilter(MetadataExchange, TypedStruct(metadataExchangeType, with(map[string]any{
			"protocol":         "istio-peer-exchange",
			"enable_discovery": true,
		}))),
	}
}
