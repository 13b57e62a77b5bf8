package explain

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// noteUnevaluatedPolicy makes a successful outcome unknown if a virtual machine's AuthorizationPolicy decides it.
func (x *explainer) noteUnevaluatedPolicy(out *result.Explanation, ends []follow.End) {
	for i := 0; i < len(ends) && out.Outcome.Works; i++ {
		if policy := x.ways.Network().UnevaluatedPolicy(&ends[i].Path); policy != nil {
			out.Outcome.Fate = dataplane.Unknown.String()
			out.Outcome.Works = false
			out.Outcome.Judged = false
			out.Outcome.Text = "depends on " + policy.Question()
			out.Why = append(out.Why, result.Cause{Object: policy.Policy, Text: "the virtual machine's sidecar enforces this policy"})
		}
	}
}
