// Package scheduling decides which nodes can run a pod.
package scheduling

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// DaemonNodes returns the nodes on which a DaemonSet has a pod. The occupied nodes, which already have one, come first and keep
// their order.
func DaemonNodes(s *corev1.PodSpec, nodes []snapshot.Node, occupied []string) []string {
	keeps := map[string]bool{}
	for _, name := range occupied {
		keeps[name] = name != ""
	}
	var added []string
	tolerations := daemonTolerations(s)
	for _, node := range nodes {
		node.Labels = labels.Merge(labels.Set{corev1.LabelOSStable: "linux", corev1.LabelHostname: node.Name}, node.Labels) // set by the kubelet
		switch {
		case !Selects(s, &node) || s.NodeName != "" && s.NodeName != node.Name:
			keeps[node.Name] = false
		case !keeps[node.Name] && Tolerates(tolerations, node.Taints):
			added = append(added, node.Name)
		}
	}
	slices.Sort(added)
	return append(slices.DeleteFunc(slices.Clone(occupied), func(name string) bool { return !keeps[name] }), slices.Compact(added)...)
}

// daemonTolerations adds the node conditions that every DaemonSet tolerates
// (https://kubernetes.io/docs/concepts/workloads/controllers/daemonset/#taints-and-tolerations).
func daemonTolerations(s *corev1.PodSpec) []corev1.Toleration {
	keys := []string{
		corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable, corev1.TaintNodeUnschedulable,
		corev1.TaintNodeDiskPressure, corev1.TaintNodeMemoryPressure, corev1.TaintNodePIDPressure,
	}
	if s.HostNetwork {
		keys = append(keys, corev1.TaintNodeNetworkUnavailable)
	}
	tolerations := slices.Clone(s.Tolerations)
	for _, key := range keys {
		tolerations = append(tolerations, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists})
	}
	return tolerations
}

// Selects reports whether the pod's node selector and affinity allow a node.
func Selects(s *corev1.PodSpec, n *snapshot.Node) bool {
	if !labels.SelectorFromSet(s.NodeSelector).Matches(labels.Set(n.Labels)) {
		return false
	}
	if s.Affinity == nil || s.Affinity.NodeAffinity == nil || s.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return true
	}
	terms := s.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms
	return slices.ContainsFunc(terms, func(t corev1.NodeSelectorTerm) bool {
		return len(t.MatchExpressions)+len(t.MatchFields) > 0 &&
			matchAll(t.MatchExpressions, n.Labels) && matchAll(t.MatchFields, labels.Set{"metadata.name": n.Name})
	})
}

var operators = map[corev1.NodeSelectorOperator]selection.Operator{
	corev1.NodeSelectorOpIn: selection.In, corev1.NodeSelectorOpNotIn: selection.NotIn,
	corev1.NodeSelectorOpExists: selection.Exists, corev1.NodeSelectorOpDoesNotExist: selection.DoesNotExist,
	corev1.NodeSelectorOpGt: selection.GreaterThan, corev1.NodeSelectorOpLt: selection.LessThan,
}

func matchAll(list []corev1.NodeSelectorRequirement, of labels.Set) bool {
	for _, r := range list {
		wanted, err := labels.NewRequirement(r.Key, operators[r.Operator], r.Values)
		if err != nil || !wanted.Matches(of) {
			return false
		}
	}
	return true
}

// Tolerates reports whether none of the taints keeps a new pod away.
func Tolerates(by []corev1.Toleration, taints []corev1.Taint) bool {
	return !slices.ContainsFunc(taints, func(taint corev1.Taint) bool {
		return taint.Effect != corev1.TaintEffectPreferNoSchedule && !slices.ContainsFunc(by, func(t corev1.Toleration) bool {
			return (t.Effect == "" || t.Effect == taint.Effect) && (t.Key == "" || t.Key == taint.Key) &&
				(t.Operator == corev1.TolerationOpExists || t.Value == taint.Value)
		})
	})
}
