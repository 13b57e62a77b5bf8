package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// namedSettings limits the pending settings in the next step. The limitations list all of them.
const namedSettings = 6

// restartFix is editFix, except that it names the settings of an earlier change that an edit activates by starting pods.
func (v *diffView) restartFix(calls []*result.CallChange) string {
	pending := map[string][]string{} // by workload or EnvoyFilter
	for i := range v.Gaps {
		if gap := &v.Gaps[i]; gap.Code == effect.PendingSettingsCode && gap.Side != "base" {
			pending[refName(gap.Object)] = gap.Facts
		}
	}
	var settings []string
	var others []*result.CallChange // that the edits themselves can cause
	for _, c := range calls {
		onlyStartsPods := len(c.Causes) > 0
		for _, id := range c.Causes {
			if in := v.inputs[id]; in != nil {
				activated := pending[refName(in.Ref())]
				settings = append(settings, activated...)
				hasOwnEffect := in.Ref().Kind == "EnvoyFilter" || slices.ContainsFunc(in.Fields, isNotReplicas)
				onlyStartsPods = onlyStartsPods && len(activated) > 0 && !hasOwnEffect
			}
		}
		if !onlyStartsPods {
			others = append(others, c)
		}
	}
	if len(settings) == 0 {
		return v.editFix(calls)
	}
	subject := "the earlier change to " + listText(distinct(settings), namedSettings) + ", which takes effect in every new pod."
	if len(others) == 0 {
		return "Correct " + subject
	}
	verb, rest, _ := strings.Cut(v.editFix(others), " ")
	return "Check " + subject + " If that is not the cause, " + strings.ToLower(verb) + " " + rest
}

func isNotReplicas(f result.FieldChange) bool { return f.Path != "spec.replicas" }
