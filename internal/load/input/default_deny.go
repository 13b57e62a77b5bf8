package input

import (
	"slices"

	security "istio.io/api/security/v1beta1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// defaultDenyGaps reports the workloads that lose their last policy, if an unanalyzed policy still denies their traffic by default.
// The simulation would show that they accept everything, although they accept nothing.
func defaultDenyGaps(unanalyzed []render.Unanalyzed, base, head *snapshot.Snapshot) (gaps []result.Gap) {
	reported := map[result.Ref]bool{}
	for _, part := range unanalyzed {
		for _, how := range part.DeniesByDefault {
			for _, policy := range lastPolicies(how, base, head) {
				isMeshWide := part.Namespace == "" || part.Namespace == "istio-system" && how == render.IsolatesRequests
				if reported[policy] || !isMeshWide && part.Namespace != policy.Namespace {
					continue
				}
				reported[policy] = true
				gaps = append(gaps, effect.Bind(effect.Unknown("generated-default-deny", policy,
					effect.Problem("the traffic that this policy allowed might now be blocked, because %s generates a default-deny policy "+
						"that was not analyzed.", effect.Wording(part.Object.Source.String())).
						Next("Keep the policy, or use --on with a cluster snapshot, which has the generated one.")), part.Digest))
			}
		}
	}
	return gaps
}

// lastPolicies returns, for each workload that the change leaves without isolation, a policy that isolated it.
func lastPolicies(how render.Isolation, base, head *snapshot.Snapshot) (policies []result.Ref) {
	before, after := isolatingPolicies(how, base), isolatingPolicies(how, head)
	previous := map[snapshot.Key]result.Ref{}
	for i := range base.Pods {
		pod := &base.Pods[i]
		previous[inventory.WorkloadOf(pod)] = before.selecting(pod)
	}
	for i := range head.Pods {
		pod := &head.Pods[i]
		if policy := previous[inventory.WorkloadOf(pod)]; !policy.IsZero() && after.selecting(pod).IsZero() {
			policies = append(policies, policy)
		}
	}
	return slices.Compact(policies)
}

type podPolicy struct {
	ref      result.Ref
	selector labels.Selector
}

type policiesByNamespace map[string][]podPolicy

func (all policiesByNamespace) selecting(pod *snapshot.Pod) result.Ref {
	for _, policy := range all[pod.Namespace] {
		if policy.selector.Matches(labels.Set(pod.Labels)) {
			return policy.ref
		}
	}
	return result.Ref{}
}

func isolatingPolicies(how render.Isolation, m *snapshot.Snapshot) policiesByNamespace {
	all := policiesByNamespace{}
	for i := range m.NetworkPolicies {
		policy := &m.NetworkPolicies[i]
		selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.PodSelector)
		if err == nil && slices.Contains(policy.Spec.PolicyTypes, networkingv1.PolicyType(how)) {
			all[policy.Namespace] = append(all[policy.Namespace], podPolicy{policy.Ref(), selector})
		}
	}
	for i := range m.AuthorizationPolicies {
		policy := &m.AuthorizationPolicies[i]
		if how == render.IsolatesRequests && policy.Spec.GetAction() == security.AuthorizationPolicy_ALLOW {
			selector := labels.SelectorFromValidatedSet(policy.Spec.GetSelector().GetMatchLabels())
			all[policy.Namespace] = append(all[policy.Namespace], podPolicy{policy.Ref(), selector})
		}
	}
	return all
}
