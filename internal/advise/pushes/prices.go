package pushes

import (
	"math"

	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/diff"
)

// prices are the costs of the log's changes in one mesh.
type prices struct {
	costs []diff.PushCost // of catalog.triggers
	// allEndpoints is what a Secret adds to the average push of endpoints.
	allEndpoints diff.PushCost
	// growth has the sizes that apply to logged bytes, relative to those in the current mesh. The default is 1.
	growth map[*effect]float64
}

// pricesIn returns zero costs if there is no mesh.
func (c *catalog) pricesIn(m *audit.Computation) *prices {
	if m == nil {
		return &prices{costs: make([]diff.PushCost, len(c.triggers))}
	}
	p := &prices{costs: m.PushCosts(c.triggers, c.revisions)}
	var changes, bytes, proxies float64
	for _, cause := range c.causes {
		for _, e := range cause.effects {
			if cost := p.costs[e.trigger]; e.basis == predicted && c.triggers[e.trigger].Kind == kindEndpoints {
				changes += e.changes
				bytes += e.changes * float64(cost.AllEndpoints)
				proxies += e.changes * float64(cost.Proxies)
			}
		}
	}
	if changes > 0 && c.rules().UnrelatedKindsResendEndpoints {
		p.allEndpoints = diff.PushCost{Proxies: int(math.Round(proxies / changes)), Bytes: int64(math.Round(bytes / changes))}
	}
	if m == c.current {
		return p
	}
	p.growth = c.clients.growthIn(m, c.revisions)
	if before := workloadSubscribers(c.current); c.ambient != nil && before > 0 {
		p.growth[c.ambient] = float64(workloadSubscribers(m)) / float64(before)
	}
	return p
}

// workloadSubscribers counts the proxies that receive ambient mode's workloads (WDS).
func workloadSubscribers(m *audit.Computation) (n int) {
	for i := range m.Audit.Groups {
		if g := &m.Audit.Groups[i]; g.Counts.WDS > 0 {
			n += g.Proxies
		}
	}
	return n
}

// predictedCost is zero for logged bytes.
func (p *prices) predictedCost(e *effect) diff.PushCost {
	switch e.basis {
	case predicted:
		return p.costs[e.trigger]
	case withEndpoints:
		return p.allEndpoints
	default:
		return diff.PushCost{}
	}
}

// bytes returns the cost of one unit of an effect's weight.
func (p *prices) bytes(e *effect) float64 {
	if e.basis != logged {
		return float64(p.predictedCost(e).Bytes)
	}
	if growth, isKnown := p.growth[e]; isKnown {
		return growth
	}
	return 1
}
