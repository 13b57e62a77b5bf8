package idle

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

func uncheckedClient(w *snapshot.Workload, reason string) result.Gap {
	return result.Gap{Kind: result.Unmodelled, Code: "unchecked-client", Object: w.Ref(), Beside: true,
		Text: "requests from " + w.Kind + " " + w.Namespace + "/" + w.Name + " are not checked: " + reason}
}

// missingTemplateGaps reports the CronJobs in a snapshot of format 8 or less. A gap blocks if the CronJob seems to be edited.
func missingTemplateGaps(base, head *snapshot.Snapshot) (gaps []result.Gap) {
	for i := range head.Workloads {
		w := &head.Workloads[i]
		if w.Kind != cronJob {
			continue
		}
		old := snapshot.Find(base.Workloads, w.Key())
		if old == nil || old.Template != nil && w.Template != nil || hasSynthesizedPod(base, w) && hasSynthesizedPod(head, w) {
			continue
		}
		gap := uncheckedClient(w, "the snapshot is from an earlier mesh-audit release, "+
			"which did not save the CronJob's pod template")
		gap = effect.MessageOf(gap).Next("Take a new snapshot").Describe(gap)
		if !maps.Equal(old.PodLabels, w.PodLabels) || w.Template != nil && namesUnusedAccount(head, w.Namespace) {
			gap.Blocks = result.BlocksRequests
		}
		gaps = append(gaps, gap)
	}
	return gaps
}

func hasSynthesizedPod(s *snapshot.Snapshot, w *snapshot.Workload) bool {
	return slices.ContainsFunc(s.Pods, func(p snapshot.Pod) bool { return p.Assumed && inventory.WorkloadOf(&p) == w.Key() })
}

func operatorLabelGaps(base, head *snapshot.Snapshot) (gaps []result.Gap) {
	workloads := slices.Concat(head.CustomWorkloads(), base.CustomWorkloads())
	if len(workloads) == 0 {
		return nil
	}
	selectors := slices.Concat(unmatchedSelectors(base), unmatchedSelectors(head))
	reported := map[snapshot.Key]bool{}
	for _, w := range workloads {
		if !reported[w.Key()] && dependsOnOperatorLabels(&w, selectors) {
			reported[w.Key()] = true
			gaps = append(gaps, uncheckedClient(&w, "a NetworkPolicy or Sidecar might select labels that the operator adds to its pods"))
		}
	}
	return gaps
}

func accountOf(w *snapshot.Workload) string {
	if w.Template == nil {
		return ""
	}
	return cmp.Or(w.Template.ServiceAccount, "default")
}

// namesUnusedAccount reports whether a policy names a service account of a namespace that no known workload uses.
// A CronJob whose previous template is unknown may have used that account.
func namesUnusedAccount(s *snapshot.Snapshot, namespace string) bool {
	unused := func(principal string) bool {
		_, account, found := strings.Cut(principal, "/ns/"+namespace+"/sa/")
		return found && !strings.Contains(account, "*") &&
			!slices.ContainsFunc(s.Workloads, func(w snapshot.Workload) bool { return w.Namespace == namespace && accountOf(&w) == account }) &&
			!slices.ContainsFunc(s.Pods, func(p snapshot.Pod) bool {
				return p.Namespace == namespace && p.ServiceAccount == account && p.Owner.Kind != "Job"
			})
	}
	for i := range s.AuthorizationPolicies {
		for _, rule := range s.AuthorizationPolicies[i].Spec.GetRules() {
			for _, from := range rule.GetFrom() {
				if slices.ContainsFunc(from.GetSource().GetPrincipals(), unused) {
					return true
				}
			}
		}
	}
	return false
}
