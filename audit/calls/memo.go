package calls

import (
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

// memo holds results that many requests need. The proxies of an Analyzer share one.
type memo struct {
	matches      map[[2]string]verdict // by regular expression and string
	unsimulated  map[proto.Message][]string
	decoded      map[string]decodedConfig // by encoded value
	versionReads int
}

// maxMemoEntries limits the size of each map of a memo.
const maxMemoEntries = 1 << 15

func remember[K comparable, V any](results *map[K]V, key K, value V) {
	if *results == nil || len(*results) == maxMemoEntries {
		*results = map[K]V{}
	}
	(*results)[key] = value
}

// unsimulatedIn returns the uncertain fields of a route and of the messages that contain it.
func (m *memo) unsimulatedIn(to *chosen) []string {
	of := func(key proto.Message, parts ...proto.Message) []string {
		names, known := m.unsimulated[key]
		if !known {
			names = append(unsimulated(key), unsimulated(parts...)...)
			remember(&m.unsimulated, key, names)
		}
		return names
	}
	return slices.Concat(of(to.config), of(to.host), of(to.route, to.route.GetRoute(), to.route.GetRedirect()))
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
