package input

import (
	"cmp"
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// identityGaps reports the policies with an unresolved variable in a principal that might name a workload whose
// service account changes. Such a principal matches nothing in the analysis, which would hide the effect.
func identityGaps(parts []render.Unanalyzed, base, head *snapshot.Snapshot) (gaps []result.Gap) {
	identityOf := func(pod *snapshot.Pod) string { return pod.Namespace + "/" + cmp.Or(pod.ServiceAccount, "default") }
	if !slices.ContainsFunc(parts, func(part render.Unanalyzed) bool { return len(part.Identities) > 0 }) {
		return nil
	}
	before := map[snapshot.Key]string{}
	for i := range base.Pods {
		before[inventory.WorkloadOf(&base.Pods[i])] = identityOf(&base.Pods[i])
	}
	for i := range head.Pods {
		workload, is := inventory.WorkloadOf(&head.Pods[i]), identityOf(&head.Pods[i])
		was := cmp.Or(before[workload], is)
		if was == is {
			continue
		}
		delete(before, workload) // one gap for all replicas
		mayDiffer := func(pattern string) bool {
			matchesOld, _ := path.Match(pattern, was) // an invalid pattern names no service account
			matchesNew, _ := path.Match(pattern, is)
			return matchesOld || matchesNew
		}
		for _, part := range parts {
			if slices.ContainsFunc(part.Identities, mayDiffer) {
				gaps = append(gaps, effect.Bind(effect.Unknown("policy-identity", part.Object,
					effect.Problem("the service account of %s/%s changes, and this policy might refer to the old or the new service account.",
						workload.Namespace, workload.Name).
						Explain("%s", effect.Wording(textui.Sentence(part.Reason.Problem))).
						Next("%s", effect.Wording(part.Reason.NextStep))), is))
			}
		}
	}
	return gaps
}
