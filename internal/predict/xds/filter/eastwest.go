package filter

import (
	"fmt"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	statev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/common/set_filter_state/v3"
	httpstatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/set_filter_state/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	celv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/formatter/cel/v3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// sourceHeader names the kind of proxy that opens a tunnel to an east-west gateway.
const sourceHeader = "x-istio-source"

// The values of that header.
const (
	WaypointSource = "waypoint"
	IngressSource  = "gateway"
)

// TunnelSource returns the value of the header x-istio-source that a waypoint or an ingress sends (AMC-13).
func TunnelSource(p *mesh.Proxy) string {
	if p.Kind == mesh.RouterProxy {
		return IngressSource
	}
	return WaypointSource
}

// requestSourceFilter passes that header to the matcher of an east-west gateway's internal listener.
func requestSourceFilter(p *mesh.Proxy) *hcmv3.HttpFilter {
	value := stateValue(envoy.SourceState, stringFactory(p), "%REQ("+sourceHeader+")%")
	return envoy.HTTPFilter("request_source", envoy.ToAny(&httpstatev3.Config{OnRequestHeaders: []*statev3.FilterStateValue{value}}))
}

// DefaultDestination returns the filter that gives a waypoint's connection the service's address, if its tunnel names only
// a host (AMC-10).
func DefaultDestination(address string, port int) *listenerv3.Filter {
	expression := fmt.Sprintf("%%CEL('%[1]s' in filter_state ? filter_state['%[1]s']: r'%s:%d')%%", localAddressState, address, port)
	value := stateValue("envoy.network.transport_socket.original_dst_address", "", expression)
	value.SharedWithUpstream = statev3.FilterStateValue_NONE
	value.GetFormatString().Formatters = []*corev3.TypedExtensionConfig{{Name: "envoy.formatter.cel", TypedConfig: envoy.ToAny(&celv3.Cel{})}}
	return stateFilter("set_dst_address", value)
}
