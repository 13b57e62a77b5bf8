package report

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// reviewWarning is the kind of annotation for a result.Warning.
const reviewWarning result.ChangeKind = "warning"

// alert is a line with the figures of an environment: a --fail-on condition that matched, or the use of the budget.
type alert struct {
	style       textui.Style
	label, text string
}

// conditionAlerts have the figures of an environment's conditions.
func (v *diffView) conditionAlerts() (alerts []alert) {
	for _, g := range v.Gates {
		if g.Result == result.GateFailed && g.Condition != "lost" && g.Condition != unreachableCondition { // the headline describes those
			alerts = append(alerts, alert{textui.Error, "Failed:", "--fail-on " + g.Condition + " (" + g.Reason + ")"})
		}
	}
	if text := budgetText(v.Diff); text != "" && !v.isBlockedByRequests() {
		alerts = append(alerts, alert{textui.Info, "Budget:", text})
	}
	return alerts
}

func (f *findings) warnings() {
	for _, w := range f.view.Warnings {
		source := f.places.of(w.Source, false)
		f.list = append(f.list, diffFinding{kind: reviewWarning, source: source, title: "mesh-audit", lines: []string{w.Text}})
	}
}
