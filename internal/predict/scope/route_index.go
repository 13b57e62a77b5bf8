package scope

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// routeIndex finds the VirtualServices that a Sidecar can import, without testing all of them for each Sidecar.
type routeIndex struct {
	all []*mesh.VirtualService

	// The values are positions in all.
	byNamespace  map[string][]int
	byHost       map[string][]int
	withWildcard []int
}

func indexRoutes(all []*mesh.VirtualService) routeIndex {
	x := routeIndex{all: all, byNamespace: map[string][]int{}, byHost: make(map[string][]int, len(all))}
	for i, vs := range all {
		x.byNamespace[vs.Namespace] = append(x.byNamespace[vs.Namespace], i)
		for _, host := range vs.Spec.GetHosts() {
			if hostname.IsWildcard(host) {
				x.withWildcard = append(x.withWildcard, i)
			} else {
				x.byHost[host] = append(x.byHost[host], i)
			}
		}
	}
	return x
}

// candidates returns a read-only list, in the original order, that includes every VirtualService that the hosts select.
func (x *routeIndex) candidates(hosts *egressHosts) []*mesh.VirtualService {
	if hosts.any != nil && len(hosts.any.wildcards) > 0 {
		return x.all
	}
	positions := slices.Clone(x.withWildcard)
	for namespace, set := range hosts.byNamespace {
		if len(set.wildcards) > 0 {
			positions = append(positions, x.byNamespace[namespace]...)
			continue
		}
		for host := range set.exact {
			positions = append(positions, x.byHost[host]...)
		}
	}
	slices.Sort(positions)
	out := make([]*mesh.VirtualService, 0, len(positions))
	for _, i := range slices.Compact(positions) {
		out = append(out, x.all[i])
	}
	return out
}
