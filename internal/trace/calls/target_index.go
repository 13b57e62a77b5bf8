package calls

import (
	"cmp"
	"slices"
	"strings"
)

// targetIndex finds the filter chains or virtual hosts that route to a cluster. It is sorted by cluster, and then by position.
// A map would take more memory, because most listeners have only one cluster.
type targetIndex []targetPosition

type targetPosition struct {
	cluster  string
	position int
}

// indexTargets never returns nil.
func indexTargets(size int, clustersAt func(position int) []string) targetIndex {
	x := make(targetIndex, 0, size)
	for position := range size {
		for _, cluster := range clustersAt(position) {
			x = append(x, targetPosition{cluster, position})
		}
	}
	slices.SortFunc(x, func(a, b targetPosition) int {
		return cmp.Or(strings.Compare(a.cluster, b.cluster), a.position-b.position)
	})
	return x
}

func (x targetIndex) positionsOf(cluster string) (positions []int) {
	i, _ := slices.BinarySearchFunc(x, cluster, func(t targetPosition, name string) int { return strings.Compare(t.cluster, name) })
	for ; i < len(x) && x[i].cluster == cluster; i++ {
		positions = append(positions, x[i].position)
	}
	return positions
}

// hostsTo returns the sorted positions of the virtual hosts that route to a cluster. Overrides change no route.
func (l *hostList) hostsTo(cluster string) (positions []int) {
	hosts := l.message.GetVirtualHosts()
	if l.base != nil {
		for _, inBase := range l.base.hostsTo(cluster) {
			if position := l.delta.Position(inBase); position >= 0 {
				positions = append(positions, position)
			}
		}
		for _, position := range l.delta.Added {
			if slices.Contains(targetsOf(hosts[position]).clusters, cluster) {
				positions = append(positions, position)
			}
		}
		slices.Sort(positions)
		return positions
	}
	if l.targets == nil {
		l.targets = indexTargets(len(hosts), func(position int) []string { return targetsOf(hosts[position]).clusters })
	}
	return l.targets.positionsOf(cluster)
}

// anyRoute is the key of the HTTP filter chains in the index of a listener. Proxies that share a listener can have different routes.
const anyRoute = ""

// chainsTo returns the sorted positions of the TCP filter chains that route to a cluster, and of all HTTP filter chains.
func (a *Analyzer) chainsTo(l *listener, cluster string) []int {
	if l.targets == nil {
		l.targets = indexTargets(l.size(), func(position int) []string {
			c := a.chain(l.chainAt(position).message)
			if c.manager != nil {
				return []string{anyRoute}
			}
			return c.clusters
		})
	}
	positions := append(l.targets.positionsOf(anyRoute), l.targets.positionsOf(cluster)...)
	slices.Sort(positions)
	return positions
}

// chainAt counts the default filter chain as the last one.
func (l *listener) chainAt(position int) *chain {
	if position == len(l.chains) {
		return l.other
	}
	return l.chains[position]
}
