package pushes

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/diff"
)

// catalog has the cause and the price of every distinct push in a log. All periods of the log share it.
type catalog struct {
	log         *pushlog.Log
	current     *audit.Computation // nil without a mesh
	revisions   []string
	views       []*mesh.View // of the revisions
	meshProxies int

	triggers     []diff.Trigger // the first is a push of everything
	causes       []*cause
	attributions map[pushlog.Push]*attribution
	clients      *clients
	schedule     *schedule
	// ambient is the effect whose unit is one logged byte of ambient mode's workloads. It is nil if the log has none.
	ambient  *effect
	isLegacy bool
	prices   *prices // in the current mesh
}

func newCatalog(log *pushlog.Log, current *audit.Computation) *catalog {
	c := &catalog{log: log, current: current, triggers: []diff.Trigger{{}}, attributions: map[pushlog.Push]*attribution{}}
	if current != nil {
		c.findRevisions()
	}
	r := newResolver(c)
	for _, push := range sortedPushes(log.Pushes) {
		a := r.attribute(&push)
		c.attributions[push] = a
		c.isLegacy = c.isLegacy || push.Legacy
		for _, s := range a.shares {
			s.effect.changes += s.changes * float64(log.Pushes[push])
		}
	}
	r.finish()
	c.clients = newClients(log, current)
	c.schedule = c.newSchedule()
	c.prices = c.pricesIn(current)
	for _, a := range c.attributions {
		c.limitToOnePush(a.shares)
	}
	return c
}

// sortedPushes makes sums of floating-point numbers repeatable.
func sortedPushes(pushes map[pushlog.Push]int) []pushlog.Push {
	return slices.SortedFunc(maps.Keys(pushes), pushlog.Compare)
}

// findRevisions selects the revisions that serve the proxies in the log, or all if it names none of them.
func (c *catalog) findRevisions() {
	proxies, named := map[string]int{}, map[string]int{}
	for i := range c.current.Audit.Proxies {
		if p := &c.current.Audit.Proxies[i]; !p.Idle {
			proxies[p.Revision]++
			if c.log.Proxies[p.Name+"."+p.Namespace] != nil {
				named[p.Revision]++
			}
		}
	}
	c.revisions = slices.Sorted(maps.Keys(proxies))
	if len(named) > 0 {
		c.revisions = slices.Sorted(maps.Keys(named))
	}
	for _, revision := range c.revisions {
		c.meshProxies += proxies[revision]
	}
	for _, view := range c.current.Mesh().Views {
		if slices.Contains(c.revisions, view.Revision) {
			c.views = append(c.views, view)
		}
	}
}

// rules returns the behaviors of the first revision. Without one, it returns those that explain the most pushes.
func (c *catalog) rules() mesh.PushBehaviors {
	if len(c.views) == 0 {
		return mesh.PushBehaviors{PartialUpdates: true, UnrelatedKindsResendEndpoints: true}
	}
	return c.views[0].Behaviours.Push
}

// limitToOnePush scales the shares of a push. istiod merges its changes, so it never sends more than all configuration.
// Without that limit, one deployment of 50 routes would count as 50 pushes. Ambient mode's workloads are sent one by one.
func (c *catalog) limitToOnePush(shares []share) {
	sum := 0.0
	for _, s := range shares {
		if !s.effect.isAmbient {
			sum += s.weight * c.prices.bytes(s.effect)
		}
	}
	everything := float64(c.prices.costs[0].Bytes)
	for i := range shares {
		if sum > everything && !shares[i].effect.isAmbient {
			shares[i].weight *= everything / sum
		}
	}
}
