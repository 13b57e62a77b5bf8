package calls

import (
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// memo holds results that many requests need. The proxies of an Analyzer share one.
type memo struct {
	matches      map[[2]string]verdict // by regular expression and string
	unsimulated  map[routeKey][]string
	decoded      map[string]decodedConfig       // by encoded value
	transports   map[string]transport           // by encoded value
	methodTests  *[]*routev3.HeaderMatcher      // nil except during WatchMethod
	harmless     map[[2]*anypb.Any]filterEffect // by filter and route configuration
	versionReads int

	credentials, lastCredentials *credential.Known // see UseCredentials
	maskedMatches                map[maskedMatch]verdict
}

// maxMemoEntries limits the size of each map of a memo.
const maxMemoEntries = 1 << 15

func remember[K comparable, V any](results *map[K]V, key K, value V) {
	if *results == nil || len(*results) == maxMemoEntries {
		*results = map[K]V{}
	}
	(*results)[key] = value
}

type routeKey struct {
	config *routev3.RouteConfiguration
	host   *routev3.VirtualHost
	route  *routev3.Route
}

// unsimulatedIn returns the uncertain fields of a route and of the messages that contain it.
func (m *memo) unsimulatedIn(to *chosen) []string {
	key := routeKey{to.config, to.host, to.route}
	names, known := m.unsimulated[key]
	if !known {
		names = unsimulated(to.config, to.host, to.route, to.route.GetRoute(), to.route.GetRedirect())
		remember(&m.unsimulated, key, names)
	}
	return names
}

// decodedConfig is the configuration of an extension. It is shared, and must not be changed.
type decodedConfig struct {
	typeURL   string
	message   proto.Message
	uncertain []string // fields that are not simulated
}

// unpack is like the function unpack, but decodes equal configurations once. Most filter chains and clusters
// repeat the configurations of others. The memo can be nil.
func (m *memo) unpack(config *anypb.Any, known ...proto.Message) decodedConfig {
	if !slices.ContainsFunc(known, config.MessageIs) {
		return decodedConfig{}
	}
	if m != nil {
		if decoded := m.decoded[string(config.GetValue())]; decoded.typeURL == config.GetTypeUrl() {
			return decoded
		}
	}
	decoded := decodedConfig{typeURL: config.GetTypeUrl(), message: unpack(config, known...)}
	if decoded.uncertain = unsimulatedWithin(decoded.message); m != nil {
		remember(&m.decoded, string(config.GetValue()), decoded)
	}
	return decoded
}

// transportOf is like the function transportOf, but decodes equal TLS settings once.
func (m *memo) transportOf(socket *corev3.TransportSocket) transport {
	config := socket.GetTypedConfig()
	if !config.MessageIs((*tlsv3.UpstreamTlsContext)(nil)) {
		return transportOf(socket)
	}
	decoded, known := m.transports[string(config.GetValue())]
	if !known {
		decoded = transportOf(socket)
		remember(&m.transports, string(config.GetValue()), decoded)
	}
	return decoded
}
