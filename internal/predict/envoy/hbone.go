package envoy

import (
	"strconv"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"
)

// Names of the listeners and clusters for HBONE, the HTTP CONNECT tunnel of ambient mode.
const (
	ConnectTerminate      = "connect_terminate"       // accepts tunnels on port 15008
	MainInternal          = "main_internal"           // handles the connections inside them
	ConnectOriginate      = "connect_originate"       // opens tunnels
	InnerConnectOriginate = "inner_connect_originate" // opens the inner tunnel to another network
	OuterConnectOriginate = "outer_connect_originate" // opens the outer tunnel, to that network's gateway
	ForwardInnerConnect   = "forward_inner_connect"   // passes the inner tunnel from an east-west gateway to a pod
	EncapCluster          = "encap"                   // sends a waypoint's traffic for a pod address to ConnectOriginate
)

// InboundVIP is the direction in the names of the clusters of a waypoint's own services.
const InboundVIP = "inbound-vip"

// PeerPrincipalState is the filter state key under which ConnectTerminate stores the client's identity.
const PeerPrincipalState = "io.istio.peer_principal"

// Filter state keys under which ConnectTerminate stores the target of a tunnel, and the kind of proxy that opened it.
const (
	AuthorityState = "io.istio.connect_authority"
	SourceState    = "io.istio.source"
)

// WaypointCluster names a waypoint's cluster for one of its own services (WP-8).
func WaypointCluster(port int, http bool, subset, host string) string {
	class := "tcp"
	if http {
		class = "http"
	}
	if subset != "" {
		class += "/" + subset
	}
	return InboundVIP + "|" + strconv.Itoa(port) + "|" + class + "|" + host
}

// PartMatch identifies a filter chain within its listener. It is ChainMatch, except in MainInternal. There, a waypoint
// selects chains by name, and a sidecar's pod addresses are omitted so that its replicas have equal parts.
func PartMatch(l *listenerv3.Listener, fc *listenerv3.FilterChain) string {
	match := fc.GetFilterChainMatch()
	switch {
	case l.GetName() != MainInternal:
	case l.GetFilterChainMatcher() != nil:
		return "name:" + fc.GetName()
	case len(match.GetPrefixRanges()) > 0:
		match = proto.CloneOf(match)
		match.PrefixRanges = nil
	}
	return ChainMatch(match)
}
