// Package pushes ranks the causes of istiod's pushes. istiod's log shows how often each resource changes,
// and the prediction shows how much each change sends.
package pushes

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/diff"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
)

// Workload is the changes in a log, attributed to the resources of a mesh. It can be priced in variants of that mesh.
type Workload struct {
	log       *pushlog.Log
	coverage  pushlog.Coverage
	current   *audit.Computation
	revisions []string
	// proxies is the larger of meshProxies and the number that the log shows.
	proxies, meshProxies int

	triggers []diff.Trigger // the first is a push of everything
	causes   []*cause
	prices   *prices // in the current mesh

	pushes, shared          int // summed over the istiod pods; shared pushes have several causes
	hasDebugLines, isLegacy bool
}

// New attributes the pushes of a log to the resources of a mesh. The log must pass its Check.
func New(log *pushlog.Log, current *audit.Computation) *Workload {
	w := &Workload{log: log, coverage: log.Coverage(), current: current, triggers: []diff.Trigger{{}}}
	w.findProxies()
	r := newResolver(w)
	var shares [][]share
	for _, push := range sortedPushes(log) {
		shares = append(shares, r.count(&push, log.Pushes[push]))
	}
	r.addMeasured()
	w.prices = w.pricesIn(current)
	for _, ofPush := range shares {
		w.addWeights(ofPush)
	}
	w.prices.complete(w)
	return w
}

// sortedPushes makes sums of floating-point numbers repeatable.
func sortedPushes(log *pushlog.Log) []pushlog.Push {
	return slices.SortedFunc(maps.Keys(log.Pushes), pushlog.Compare)
}

// findProxies selects the revisions that serve the proxies in the log, or all if it names none of them.
func (w *Workload) findProxies() {
	proxies, named := map[string]int{}, map[string]int{}
	for i := range w.current.Audit.Proxies {
		if p := &w.current.Audit.Proxies[i]; !p.Idle {
			proxies[p.Revision]++
			if w.log.Nodes[p.Name+"."+p.Namespace] {
				named[p.Revision]++
			}
		}
	}
	w.revisions = slices.Sorted(maps.Keys(proxies))
	if len(named) > 0 {
		w.revisions = slices.Sorted(maps.Keys(named))
	}
	for _, revision := range w.revisions {
		w.meshProxies += proxies[revision]
	}
	w.proxies = max(w.meshProxies, int(math.Round(w.coverage.ProxySeconds/w.coverage.Seconds)))
}

// addWeights adds the shares of equal pushes. istiod merges the changes of a push, so it never sends more than all configuration.
// Without that limit, one deployment of 50 routes would count as 50 pushes.
func (w *Workload) addWeights(shares []share) {
	sum := 0.0
	for _, s := range shares {
		sum += s.weight * float64(w.prices.of(s.effect).Bytes)
	}
	limit := min(1, float64(max(1, w.prices.costs[0].Bytes))/max(1, sum))
	for _, s := range shares {
		s.effect.weight += limit * s.weight * float64(s.pushes)
	}
}

// prices are the costs of the workload's changes in one mesh.
type prices struct {
	costs []diff.PushCost // of Workload.triggers
	// allEndpoints is what a Secret adds to the average push of endpoints.
	allEndpoints diff.PushCost
	proxies      int
	// growth is the size of the mesh's configuration relative to that of the current mesh.
	growth float64
	total  float64 // bytes per second
}

func (w *Workload) pricesIn(c *audit.Computation) *prices {
	p := &prices{costs: c.PushCosts(w.triggers, w.revisions), proxies: w.proxies}
	p.growth = float64(c.Audit.Mesh.Totals.Bytes) / float64(max(1, w.current.Audit.Mesh.Totals.Bytes))
	var changes, bytes, proxies float64
	for _, cause := range w.causes {
		for _, e := range cause.effects {
			if cost := p.costs[e.trigger]; e.basis == predicted && w.triggers[e.trigger].Kind == kindEndpoints {
				changes += e.changes
				bytes += e.changes * float64(cost.AllEndpoints)
				proxies += e.changes * float64(cost.Proxies)
			}
		}
	}
	if changes > 0 {
		p.allEndpoints = diff.PushCost{Proxies: int(math.Round(proxies / changes)), Bytes: int64(math.Round(bytes / changes))}
	}
	p.complete(w)
	return p
}

// complete adds up the causes.
func (p *prices) complete(w *Workload) {
	p.total = 0
	for _, c := range w.causes {
		p.total += w.rate(c, p)
	}
}

// of returns the cost of one unit of an effect's weight.
func (p *prices) of(e *effect) diff.PushCost {
	switch e.basis {
	case predicted:
		return p.costs[e.trigger]
	case withEndpoints:
		return p.allEndpoints
	case logged:
		return diff.PushCost{Bytes: int64(math.Round(e.loggedBytes * p.growth))}
	default:
		return diff.PushCost{}
	}
}

// rate returns the bytes per second that a cause makes istiod send.
func (w *Workload) rate(c *cause, p *prices) (bytes float64) {
	for _, e := range c.effects {
		bytes += e.weight * float64(p.of(e).Bytes)
	}
	return bytes / w.coverage.PodSeconds
}

// forMesh scales the bytes that the log's pods sent to their own proxies, so that the result divided by PodSeconds is the mesh's rate.
func (w *Workload) forMesh(bytes int64) float64 {
	if w.coverage.ProxySeconds == 0 { // assume that the log has all pods
		return float64(bytes) * w.coverage.PodSeconds / w.coverage.Seconds
	}
	return float64(bytes) * float64(w.proxies) * w.coverage.PodSeconds / w.coverage.ProxySeconds
}

func (w *Workload) isMeasured() bool { return w.log.Sent != pushlog.Sent{} }

// BytesPerSecond returns the traffic that all istiod pods send.
func (w *Workload) BytesPerSecond() int64 {
	if !w.isMeasured() {
		return int64(w.prices.total)
	}
	sent := w.log.Sent
	bytes := w.forMesh(sent.Pushed + sent.Requested + sent.Ambient)
	for _, c := range w.causes {
		for _, e := range c.effects {
			if e.basis == predicted && w.triggers[e.trigger].Kind == kindEndpoints && !e.headless {
				bytes += e.weight * float64(w.prices.of(e).Bytes)
			}
		}
	}
	return int64(bytes / w.coverage.PodSeconds)
}

// scaled applies the estimated difference between two meshes to the measured traffic.
func (w *Workload) scaled(p *prices) int64 {
	if w.prices.total == 0 {
		return w.BytesPerSecond() + int64(p.total)
	}
	return int64(math.Round(float64(w.BytesPerSecond()) * p.total / w.prices.total))
}

// Saving returns by how many bytes per second the traffic would fall in a variant of the mesh.
func (w *Workload) Saving(changed *audit.Computation) int64 {
	return w.BytesPerSecond() - w.scaled(w.pricesIn(changed))
}

// Costliest returns the resources that cause at least a fraction of the traffic, largest first.
func (w *Workload) Costliest(fraction float64) (refs []result.Ref) {
	causes := slices.DeleteFunc(slices.Clone(w.causes), func(c *cause) bool {
		return c.object.IsZero() || len(c.missing) > 0 || w.rate(c, w.prices) <= fraction*w.prices.total
	})
	slices.SortStableFunc(causes, func(a, b *cause) int { return cmp.Compare(w.rate(b, w.prices), w.rate(a, w.prices)) })
	for _, c := range causes {
		refs = append(refs, c.object)
	}
	return refs
}
