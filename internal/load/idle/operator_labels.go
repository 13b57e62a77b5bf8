package idle

import (
	"slices"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

type podSelector struct {
	labels.Selector
	namespace string // empty if it can apply to any
}

func (s podSelector) appliesTo(namespace string) bool {
	return s.namespace == "" || s.namespace == namespace
}

// unmatchedSelectors returns the selectors of NetworkPolicies and Sidecars that match no pod template.
func unmatchedSelectors(s *snapshot.Snapshot) (list []podSelector) {
	add := func(namespace string, written *metav1.LabelSelector) {
		if selector, err := metav1.LabelSelectorAsSelector(written); err == nil && written != nil {
			list = append(list, podSelector{selector, namespace})
		}
	}
	addPeers := func(namespace string, peers []networkingv1.NetworkPolicyPeer) {
		for _, peer := range peers {
			if peer.NamespaceSelector == nil {
				add(namespace, peer.PodSelector)
			} else {
				add(peer.NamespaceSelector.MatchLabels["kubernetes.io/metadata.name"], peer.PodSelector)
			}
		}
	}
	for _, policy := range s.NetworkPolicies {
		add(policy.Namespace, &policy.Spec.PodSelector)
		for _, rule := range policy.Spec.Ingress {
			addPeers(policy.Namespace, rule.From)
		}
	}
	for _, sidecar := range s.Sidecars {
		add(sidecar.Namespace, &metav1.LabelSelector{MatchLabels: sidecar.Spec.GetWorkloadSelector().GetLabels()})
	}
	workloads := slices.Concat(s.Workloads, s.CustomWorkloads())
	return slices.DeleteFunc(list, func(selector podSelector) bool {
		return slices.ContainsFunc(workloads, func(w snapshot.Workload) bool {
			return selector.appliesTo(w.Namespace) && selector.Matches(labels.Set(w.PodLabels))
		})
	})
}

// dependsOnOperatorLabels reports whether one of the selectors would match a template if an unknown operator added labels to it.
func dependsOnOperatorLabels(w *snapshot.Workload, selectors []podSelector) bool {
	written := labels.Set(w.PodLabels)
	contradicts := func(r labels.Requirement) bool { return written.Has(r.Key()) && !r.Matches(written) }
	return effect.OwnerLabels[w.Kind] == "" && slices.ContainsFunc(selectors, func(selector podSelector) bool {
		requirements, _ := selector.Requirements()
		return selector.appliesTo(w.Namespace) && !selector.Matches(written) && !slices.ContainsFunc(requirements, contradicts)
	})
}
