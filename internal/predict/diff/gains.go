package diff

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// volume is a number of xDS resources with their total size.
type volume struct{ count, bytes int64 }

func (v *volume) add(other volume, sign int64) {
	v.count += sign * other.count
	v.bytes += sign * other.bytes
}

// gains is what the head's scope of a pair has and the base's lacks. A new host is one that had no default cluster.
type gains struct {
	newHosts           volume // with the size of their clusters
	newHostAssignments volume
	assignments        volume // of all hosts
}

func (g *gains) add(other gains, sign int64) {
	g.newHosts.add(other.newHosts, sign)
	g.newHostAssignments.add(other.newHostAssignments, sign)
	g.assignments.add(other.assignments, sign)
}

// gainsOfHost compares the facts of a host, which are nil in a scope without it.
func gainsOfHost(before, after *hostFacts) (g gains) {
	if after == nil {
		return g
	}
	if before == nil {
		before = &hostFacts{}
	}
	for _, r := range after.eds {
		if xdslist.Find(before.eds, r.Name) == nil {
			g.assignments.add(volume{1, r.Bytes}, 1)
		}
	}
	if !before.whole && slices.ContainsFunc(after.cds, func(r *result.Resource) bool { return xdslist.Find(before.cds, r.Name) == nil }) {
		g.newHosts = volume{1, after.clusters}
		g.newHostAssignments = g.assignments
	}
	return g
}

// gainsOf takes time proportional to the smaller scope.
func (c *comparer) gainsOf(p *pair) *gains {
	key := scopePair{c.baseScope(p), c.headScope(p)}
	if known := c.gained[key]; known != nil {
		return known
	}
	g := &gains{}
	c.gained[key] = g
	before, after := c.clusterFacts(key.base), c.clusterFacts(key.head)
	if after.size <= before.size {
		for host, facts := range after.allHosts {
			g.add(gainsOfHost(before.of(host), facts), 1)
		}
		return g
	}
	*g = after.total
	for host, facts := range before.allHosts {
		g.add(gainsOfHost(nil, after.of(host)), -1)
		g.add(gainsOfHost(facts, after.of(host)), 1)
	}
	return g
}

// otherHosts returns the distinct hosts of an extent that its newHosts flag does not cover, with their gains.
func (c *comparer) otherHosts(p *pair, x extent) map[string]gains {
	if len(x.hosts) == 0 {
		return nil
	}
	before, after := c.clusterFacts(c.baseScope(p)), c.clusterFacts(c.headScope(p))
	out := map[string]gains{}
	for _, host := range x.hosts {
		if g := gainsOfHost(before.of(host), after.of(host)); !x.newHosts || g.newHosts.count == 0 {
			out[host] = g
		}
	}
	return out
}
