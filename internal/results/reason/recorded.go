package reason

import "github.com/mesh-audit/mesh-audit/audit/result"

// Recorded returns the reasons of a report. One from the library or from an earlier release has none,
// so they are derived from its results and from the stored outcomes of its conditions.
func Recorded(d *result.Diff) List {
	if len(d.Reasons) > 0 {
		return d.Reasons
	}
	reasons := List(Of(d))
	switch {
	case len(d.Gates) > 0:
		for _, g := range d.Gates {
			reasons = reasons.withStoredOutcome(d, g)
		}
	case d.Result == result.GateFailed:
		reasons = reasons.WithoutConditions("the meshes differ")
	case d.Result != result.GatePassed:
		reasons = reasons.WithoutConditions("")
	}
	return reasons.Finish()
}

func (l List) withStoredOutcome(d *result.Diff, g result.Gate) List {
	if g.Result == result.GatePassed {
		return l
	}
	if g.Result == result.GateFailed {
		return l.WithMatch(d, g.Condition, g.Reason)
	}
	obstacles := l.MarkObstacles(g.Condition)
	if len(obstacles) > 0 {
		return l
	}
	return l.WithMissingInput(result.DiffReason{Kind: result.ReasonGap, Condition: g.Condition, Text: g.Reason})
}
