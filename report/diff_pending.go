package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// namedSettings limits the pending settings in the next step. The limitations list all of them.
const namedSettings = 6

// restartFix is editFix, except that it names the settings of an earlier change that an edit activates by starting pods.
// The edit comes first, unless such a setting is the likelier cause.
func (v *diffView) restartFix(calls []*result.CallChange) string {
	pending := map[string][]string{} // by edited resource
	for i := range v.Gaps {
		if gap := &v.Gaps[i]; gap.Code == effect.PendingSettingsCode && gap.Side != "base" {
			pending[refName(gap.Object)] = append(pending[refName(gap.Object)], gap.Facts...)
		}
	}
	var settings []string
	var others []*result.CallChange // that the edits themselves can cause
	for _, c := range calls {
		isExplained := v.onlyStartsPods(c)
		for _, id := range c.Causes {
			if in := v.inputs[id]; in != nil {
				activated := pending[refName(in.Ref())]
				settings = append(settings, activated...)
				isExplained = isExplained && len(activated) > 0
			}
		}
		if !isExplained {
			others = append(others, c)
		}
	}
	if len(settings) == 0 {
		return v.editFix(calls)
	}
	settings = matchingFirst(distinct(settings), effect.DecidesRequests)
	subject := "the earlier change to " + listText(settings, namedSettings) + ", which takes effect in every new pod."
	if len(others) == 0 {
		return "Correct " + subject
	}
	if worstIsExplained := others[0] != calls[0]; !worstIsExplained && !effect.DecidesRequests(settings[0]) {
		return v.editFix(others) + " If that is not the cause, check " + subject
	}
	verb, rest, _ := strings.Cut(v.editFix(others), " ")
	return "Check " + subject + " If that is not the cause, " + strings.ToLower(verb) + " " + rest
}

// onlyStartsPods reports whether all causes of a failure replace or add pods of existing workloads, without an edit that the mesh sees.
func (v *diffView) onlyStartsPods(c *result.CallChange) bool {
	isNotReplicas := func(f result.FieldChange) bool { return f.Path != "spec.replicas" }
	hasOwnEffect := func(id string) bool {
		in := v.inputs[id]
		isEditedWorkload := in != nil && effect.IsWorkload(in.Base.Kind) && !in.Head.IsZero()
		return !isEditedWorkload || slices.ContainsFunc(in.Fields, isNotReplicas)
	}
	return len(c.Causes) > 0 && !slices.ContainsFunc(c.Causes, hasOwnEffect)
}
