package suggest

import (
	"slices"
	"sort"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// outboundIndex finds the clusters, endpoints and virtual hosts of a host, so that comparing a workload's few hosts does not
// read its namespace's whole configuration. It stores names, which all namespaces share. The zero value is ready to use.
type outboundIndex struct {
	byHost   map[string]map[itemName]bool
	last     *result.Resources // the drafts of a namespace are consecutive
	clusters [2]xdslist.Seen[*result.Resource]
	routes   xdslist.SeenParts

	listeners listenerIndex
}

type itemName struct {
	kind                  int
	resource, virtualHost string
}

// position has the type of a resource, its index, and the index of a virtual host in it.
type position [3]int

const (
	inCDS = iota
	inEDS
	inRDS
)

// positions returns, in order, the items that can belong to one of the hosts, and those that belong to no host.
func (x *outboundIndex) positions(config *result.Resources, hosts needs) (positions []position) {
	if x.last != config {
		x.add(config)
		x.last = config
	}
	find := func(host string) {
		for name := range x.byHost[host] {
			positions = name.appendPositions(positions, config)
		}
	}
	find("")
	for host := range hosts {
		find(host)
	}
	slices.SortFunc(positions, func(a, b position) int { return slices.Compare(a[:], b[:]) })
	return slices.Compact(positions)
}

func (x *outboundIndex) add(config *result.Resources) {
	if x.byHost == nil {
		x.byHost = map[string]map[itemName]bool{}
	}
	for kind, list := range [][]*result.Resource{inCDS: config.CDS, inEDS: config.EDS} {
		for _, r := range x.clusters[kind].Add(list) {
			x.addName(clusterHost(r), itemName{kind: kind, resource: r.Name})
		}
	}
	for _, r := range config.RDS {
		for _, part := range x.routes.Add(r) {
			for _, host := range append(targetHosts(part), virtualHostName(part)) {
				x.addName(host, itemName{inRDS, r.Name, part.Name})
			}
		}
	}
}

func (x *outboundIndex) addName(host string, name itemName) {
	if x.byHost[host] == nil {
		x.byHost[host] = map[itemName]bool{}
	}
	x.byHost[host][name] = true
}

// appendPositions adds every item with the name. An EnvoyFilter can give several items the same one.
func (n itemName) appendPositions(positions []position, config *result.Resources) []position {
	list := [...][]*result.Resource{inCDS: config.CDS, inEDS: config.EDS, inRDS: config.RDS}[n.kind]
	start, end := namedRange(n.resource, len(list), func(i int) string { return list[i].Name })
	for i := start; i < end; i++ {
		if n.kind != inRDS {
			positions = append(positions, position{n.kind, i})
			continue
		}
		first, last := namedRange(n.virtualHost, list[i].PartCount(), func(j int) string { return list[i].PartAt(j).Name })
		for j := first; j < last; j++ {
			positions = append(positions, position{inRDS, i, j})
		}
	}
	return positions
}

// namedRange returns the half-open range of a sorted list in which the elements have a name.
func namedRange(name string, length int, nameAt func(int) string) (start, end int) {
	start, _ = sort.Find(length, func(i int) int { return strings.Compare(name, nameAt(i)) })
	end = start
	for end < length && nameAt(end) == name {
		end++
	}
	return start, end
}
