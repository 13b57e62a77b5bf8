package change

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// publicAddress is where external clients reach a Service.
type publicAddress struct {
	host  string // see publication.address
	paths string // continues the host; empty for all paths
}

// describeAddresses returns the fields At and Hosts of a result.Warning.
func describeAddresses(list []publicAddress) (at, hosts string) {
	var texts, named []string
	for i, a := range list {
		texts = append(texts, a.host+a.paths)
		if i < namedInWarning {
			named = append(named, a.host)
		}
	}
	return textui.Examples(texts, namedInWarning), strings.Join(named, ",")
}

// addresses returns where the Service is reachable. Below a wildcard, that can be only the hosts that its routes single out.
func (p *publication) addresses() (list []publicAddress) {
	byHost := map[string][]arrival{}
	for _, a := range p.arrivals {
		byHost[a.host] = append(byHost[a.host], a)
	}
	switch general := byHost[""]; {
	case general == nil:
	case p.address != p.callHost && p.callHost != "*": // no route selects a path
		return []publicAddress{{host: p.address}}
	case slices.ContainsFunc(general, arrival.hasGeneralPath):
		return []publicAddress{{host: p.address}}
	default:
		list = p.withPaths(p.address, general)
	}
	for _, host := range slices.Sorted(maps.Keys(byHost)) {
		isNew := func(a arrival) bool { return len(onPath(byHost[""], a.path)) == 0 }
		if own := selectArrivals(byHost[host], isNew); slices.ContainsFunc(own, arrival.hasGeneralPath) {
			list = append(list, publicAddress{host: host})
		} else {
			list = append(list, p.withPaths(host, own)...)
		}
	}
	return list
}

func (a arrival) hasGeneralPath() bool {
	return a.path == rootPath || a.path == rootPath+calls.Anything
}

// withPaths returns an address with each path of some requests.
func (p *publication) withPaths(address string, arrivals []arrival) (list []publicAddress) {
	paths := sets.New[string]()
	for _, a := range arrivals {
		paths.Insert(a.path)
	}
	separator := ""
	if address == p.address && p.callHost == "*" { // a phrase
		separator = " for "
	}
	var prefix, example string
	for _, path := range sets.List(paths) { // a prefix sorts before the paths that start with it
		if prefix != "" && strings.HasPrefix(path, prefix) {
			continue
		}
		prefix = path
		if slices.Contains(p.routePaths, path) {
			list = append(list, publicAddress{address, separator + path})
		} else {
			example = cmp.Or(example, path)
		}
	}
	if example != "" {
		list = append(list, publicAddress{address, " for paths such as " + example})
	}
	return list
}
