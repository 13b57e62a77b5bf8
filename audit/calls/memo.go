package calls

import (
	"slices"

	"google.golang.org/protobuf/proto"
)

// memo holds results that many requests need. The proxies of an Analyzer share one.
type memo struct {
	matches      map[[2]string]verdict // by regular expression and string
	unsimulated  map[proto.Message][]string
	versionReads int
}

// maxMemoEntries limits each map of a memo to a few megabytes.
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
