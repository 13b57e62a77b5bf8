package diff

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// clusterLists are clusters and load assignments.
type clusterLists [2][]*result.Resource

// factsReference has the facts of a scope from which those of similar scopes are derived.
type factsReference struct {
	lists  clusterLists
	facts  *scopeFacts
	byHost [2]map[string][]int // positions in lists; built on first use
}

// deriveFacts reads only the hosts in which some lists differ from earlier ones.
func (c *comparer) deriveFacts(lists clusterLists) *scopeFacts {
	var deltas [2]xdslist.Delta
	reference, found := c.similarFacts.Find(len(lists[0]), func(r *factsReference) bool {
		isSimilar := true
		for i := 0; i < len(lists) && isSimilar; i++ {
			deltas[i], isSimilar = xdslist.DeltaOf(r.lists[i], lists[i], xdslist.NameOf)
		}
		return isSimilar
	})
	if !found {
		reference = &factsReference{lists: lists, facts: c.readFacts(lists)}
		c.similarFacts.Add(len(lists[0]), reference)
		return reference.facts
	}
	before, after := reference.differingHosts(lists, deltas)
	base, replaced, f := reference.facts, c.readFacts(before), c.readFacts(after)
	f.base = base
	f.size += base.size - replaced.size
	f.fixed += base.fixed - replaced.fixed
	f.total.add(base.total, 1)
	f.total.add(replaced.total, -1)
	for host := range replaced.hosts {
		if f.hosts[host] == nil {
			f.hosts[host] = nil // hides that of the base
		}
	}
	for rule, hosts := range base.rules {
		kept := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return replaced.hosts[host] != nil })
		f.rules[rule] = distinct(append(kept, f.rules[rule]...))
	}
	return f
}

// differingHosts returns all resources of the hosts that differ, from the reference and from other lists.
func (r *factsReference) differingHosts(lists clusterLists, deltas [2]xdslist.Delta) (before, after clusterLists) {
	hosts := map[string]bool{}
	for i, delta := range deltas {
		for _, resource := range slices.Concat(xdslist.At(r.lists[i], delta.Removed), xdslist.At(lists[i], delta.Added)) {
			hosts[hostOfCluster(resource.Name)] = true
		}
	}
	for i, delta := range deltas {
		var old []int
		for host := range hosts {
			old = append(old, r.positionsOf(i, host)...)
		}
		current := slices.Clone(delta.Added)
		for _, position := range old {
			if kept := delta.Position(position); kept >= 0 {
				current = append(current, kept)
			}
		}
		slices.Sort(old)
		slices.Sort(current)
		before[i], after[i] = xdslist.At(r.lists[i], old), xdslist.At(lists[i], current)
	}
	return before, after
}

func (r *factsReference) positionsOf(list int, host string) []int {
	if r.byHost[list] == nil {
		r.byHost[list] = map[string][]int{}
		for i, resource := range r.lists[list] {
			host := hostOfCluster(resource.Name)
			r.byHost[list][host] = append(r.byHost[list][host], i)
		}
	}
	return r.byHost[list][host]
}

// of returns nil if a host is not of interest or has no clusters.
func (f *scopeFacts) of(host string) *hostFacts {
	own, isOwn := f.hosts[host]
	if isOwn || f.base == nil {
		return own
	}
	return f.base.hosts[host]
}

// allHosts yields the hosts in no particular order.
func (f *scopeFacts) allHosts(yield func(string, *hostFacts) bool) {
	for host, facts := range f.hosts {
		if facts != nil && !yield(host, facts) {
			return
		}
	}
	if f.base == nil {
		return
	}
	for host, facts := range f.base.hosts {
		if _, isOwn := f.hosts[host]; !isOwn && !yield(host, facts) {
			return
		}
	}
}
