package report

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// withSaveAgain adds the remedy for a file from another release. Without an edit, that is the only remedy.
func (v *diffView) withSaveAgain(step nextStep) nextStep {
	i := slices.IndexFunc(v.Gaps, func(g result.Gap) bool { return g.Code == effect.SaveAgainCode })
	comparesSavedReport := v.NotJudged != ""
	switch {
	case v.differsOnlyByRelease():
		return nextStep{
			why:  "No resource was edited, so the difference probably comes from another version of mesh-audit, or from other flags.",
			text: v.Gaps[i].Message.NextStep,
		}
	case v.Result == result.GatePassed:
	case i >= 0:
		step.text = joinSentences(step.text, v.Gaps[i].Message.NextStep)
	case comparesSavedReport:
		step.text = joinSentences(step.text, effect.SaveAgainStep("the report"))
	}
	return step
}

func (v *diffView) differsOnlyByRelease() bool {
	return len(v.Inputs) == 0 && slices.ContainsFunc(v.Gaps, func(g result.Gap) bool { return g.Code == effect.SaveAgainCode })
}
