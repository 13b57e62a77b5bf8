// Package pushes ranks the causes of istiod's pushes. istiod's log shows how often each resource changes,
// and the prediction shows how much each change sends.
package pushes

import (
	"cmp"
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// Workload is the changes in a period of a log, attributed to the resources of a mesh. It can be priced in variants of that mesh.
type Workload struct {
	*catalog
	period pushlog.Period
	// proxies is the larger of meshProxies and the number that the log shows.
	proxies int
	rows    []*row
	// requestScales converts the bytes that a proxy requested to a weight; see forMesh.
	requestScales map[*pushlog.Proxy]float64
	connected     map[workloadName]bool // see client.pricedAs

	pushes, shared int // summed over the istiod pods; shared pushes have several causes
	hasDebugLines  bool

	// If the period is only the end of the log, these are the complete log and the part before it.
	whole, earlier *Workload
}

// row is what one cause did in a period, summed over the istiod pods.
type row struct {
	*cause
	changes     float64
	lines       int
	isEstimated bool
	weights     []weighted
}

// weighted says how often the price of an effect applies.
type weighted struct {
	effect *effect
	weight float64
}

// New attributes the pushes of a log to the resources of a mesh, which can be nil. The log must pass its Check.
// If the log's last minutes differ clearly from the rest, the workload covers only those.
func New(log *pushlog.Log, current *audit.Computation) *Workload {
	c := newCatalog(log, current)
	whole := c.workloadOf(log.Whole())
	start, differs := whole.startOfPresent()
	if !differs {
		return whole
	}
	earlier, recent := log.Split(start)
	w := c.workloadOf(recent)
	w.whole = whole
	w.earlier = c.workloadOf(earlier)
	return w
}

func (c *catalog) workloadOf(period pushlog.Period) *Workload {
	w := &Workload{catalog: c, period: period, proxies: max(c.meshProxies, int(math.Round(period.ProxySeconds/period.Seconds)))}
	w.requestScales = map[*pushlog.Proxy]float64{}
	w.connected = map[workloadName]bool{}
	rows := map[*cause]*row{}
	rowOf := func(e *effect) *row {
		if rows[e.cause] == nil {
			rows[e.cause] = &row{cause: e.cause}
			w.rows = append(w.rows, rows[e.cause])
		}
		return rows[e.cause]
	}
	for _, push := range sortedPushes(period.Pushes) {
		a, n := c.attributions[push], period.Pushes[push]
		w.pushes += n
		w.hasDebugLines = w.hasDebugLines || a.hasDebugLines
		if a.isShared {
			w.shared += n
		}
		for _, s := range a.shares {
			r := rowOf(s.effect)
			r.changes += s.changes * float64(n)
			r.lines += n
			r.isEstimated = r.isEstimated || s.isEstimate
			r.addWeight(s.effect, s.weight*float64(n))
		}
	}
	if period.Sent.Ambient > 0 {
		rowOf(c.ambient).addWeight(c.ambient, w.forMesh(period.Sent.Ambient))
	}
	w.rows = append(w.rows, w.connectionRows()...)
	return w
}

func (r *row) addWeight(e *effect, weight float64) {
	i := slices.IndexFunc(r.weights, func(w weighted) bool { return w.effect == e })
	if i < 0 {
		r.weights = append(r.weights, weighted{e, weight})
		return
	}
	r.weights[i].weight += weight
}

// mainEffect returns the effect with the most traffic, or the most frequent one if none has a price.
func (r *row) mainEffect(p *prices) *effect {
	return slices.MaxFunc(r.weights, func(a, b weighted) int {
		return cmp.Or(cmp.Compare(a.weight*p.bytes(a.effect), b.weight*p.bytes(b.effect)), cmp.Compare(a.weight, b.weight))
	}).effect
}

func anyEffect(*effect) bool { return true }

// rate returns the bytes per second that istiod sends for some effects of some rows.
func (w *Workload) rate(p *prices, includes func(*effect) bool, rows ...*row) (bytes float64) {
	for _, r := range rows {
		for _, part := range r.weights {
			if includes(part.effect) {
				bytes += part.weight * p.bytes(part.effect)
			}
		}
	}
	return bytes / w.period.PodSeconds
}

// estimate returns the sum of the causes, in bytes per second.
func (w *Workload) estimate() float64 { return w.rate(w.prices, anyEffect, w.rows...) }

// forMesh scales the bytes that the log's pods sent to their own proxies, so that the result divided by PodSeconds is the mesh's rate.
func (w *Workload) forMesh(bytes int64) float64 {
	if w.period.ProxySeconds == 0 { // assume that the log has all pods
		return float64(bytes) * w.period.PodSeconds / w.period.Seconds
	}
	return float64(bytes) * float64(w.proxies) * w.period.PodSeconds / w.period.ProxySeconds
}

func (c *catalog) isMeasured() bool { return c.log.Sent != pushlog.Sent{} }

// BytesPerSecond returns the traffic that all istiod pods send.
func (w *Workload) BytesPerSecond() int64 {
	if !w.isMeasured() {
		return int64(w.estimate())
	}
	others := w.rate(w.prices, func(e *effect) bool { return e.isUnlogged || e.basis == logged }, w.rows...)
	return int64(w.forMesh(w.period.Sent.Pushed)/w.period.PodSeconds + others)
}

// scaled returns the traffic in another mesh. The logged bytes of a row scale with its own proxies, and the rest with the estimate.
func (w *Workload) scaled(p *prices) int64 {
	isLogged := func(e *effect) bool { return e.basis == logged }
	isPredicted := func(e *effect) bool { return e.basis != logged }
	rest := max(0, float64(w.BytesPerSecond())-w.rate(w.prices, isLogged, w.rows...))
	before, after := w.rate(w.prices, isPredicted, w.rows...), w.rate(p, isPredicted, w.rows...)
	if before > 0 {
		rest *= after / before
	} else {
		rest += after
	}
	return int64(math.Round(rest + w.rate(p, isLogged, w.rows...)))
}

// Saving returns by how many bytes per second the traffic would fall in a variant of the mesh.
func (w *Workload) Saving(changed *audit.Computation) int64 {
	return w.scaled(w.prices) - w.scaled(w.pricesIn(changed))
}

// Costliest returns the resources that cause at least a fraction of the traffic, largest first.
func (w *Workload) Costliest(fraction float64) (refs []result.Ref) {
	rate, least := func(r *row) float64 { return w.rate(w.prices, anyEffect, r) }, fraction*w.estimate()
	rows := slices.DeleteFunc(slices.Clone(w.rows), func(r *row) bool { return r.object.IsZero() || len(r.merged) > 0 || rate(r) <= least })
	slices.SortStableFunc(rows, func(a, b *row) int { return cmp.Compare(rate(b), rate(a)) })
	for _, r := range rows {
		refs = append(refs, r.object)
	}
	return refs
}
