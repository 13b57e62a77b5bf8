package lint

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// Each rule has its own limits, so that a widespread fault cannot hide the findings of another rule.
const (
	// A prediction takes time in proportion to the services of the mesh. A rule may predict this many services in total,
	// but at least minPredictions proxies.
	maxPredictedServices = 1_000_000
	minPredictions       = 20
	// A trace reuses the audit, so it costs far less.
	maxTraces = 50_000
)

// ruleWork is the work that one rule has done.
type ruleWork struct{ predictions, traces int }

// ask reports whether the current rule may predict a proxy's configuration again, to find a cause.
// Call it only for a suspected fault: working configuration must not use up the limit.
func (p *Pass) ask(view *mesh.View) bool {
	p.spent.predictions++
	return p.allows(p.spent.predictions <= max(minPredictions, maxPredictedServices/max(1, len(view.Services))))
}

// mayTrace reports whether the current rule may trace another request.
func (p *Pass) mayTrace() bool {
	p.spent.traces++
	return p.allows(p.spent.traces <= maxTraces)
}

func (p *Pass) allows(isWithinLimit bool) bool {
	if isWithinLimit || p.unlimited {
		return true
	}
	p.noteLimit()
	return false
}

// noteLimit records that the current rule skipped a check.
func (p *Pass) noteLimit() {
	if !p.reachedLimit() {
		p.limited = append(p.limited, p.rule.ID)
		p.notJudged = append(p.notJudged, result.Unjudged{Rule: p.rule.ID, Text: "some checks were skipped because the mesh is too large"})
	}
}

func (p *Pass) reachedLimit() bool { return p.rule != nil && slices.Contains(p.limited, p.rule.ID) }

// addLimitedRules adds the rules that skipped a check to a report.
func (p *Pass) addLimitedRules(out *result.Lint) {
	all := slices.Concat(out.LimitedRules, p.limited)
	slices.Sort(all)
	out.LimitedRules = slices.Compact(all)
}
