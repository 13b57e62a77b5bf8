package reconciler

import (
	"cmp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// AllowsPruning reports whether a resource's metadata lets its reconciler delete it without a confirmation.
func AllowsPruning(by *result.Ref, m *metav1.ObjectMeta) bool {
	if by == nil {
		return false
	}
	value := func(key string) string { return strings.ToLower(cmp.Or(m.Annotations[key], m.Labels[key])) }
	isKeptByHelm := value("helm.sh/resource-policy") == "keep" || value("helm.sh/hook") != ""
	switch by.Kind {
	case FluxKustomization:
		const group = "kustomize.toolkit.fluxcd.io/"
		return value(group+"prune") != "disabled" && value(group+"reconcile") != "disabled" && value(group+"ssa") != "ignore"
	case ArgoApplication:
		const group = "argocd.argoproj.io/"
		// An operator can copy the tracking ID, which ends with the name of the tracked resource.
		isCopy := value(group+"tracking-id") != "" && !strings.HasSuffix(value(group+"tracking-id"), "/"+m.Name)
		return !isCopy && !isKeptByHelm && value(group+"hook") == "" && !HoldsPruning(value(group+"sync-options"))
	}
	return !isKeptByHelm
}

// HoldsPruning reports whether Argo CD's sync options prevent pruning, or make it wait for a confirmation.
func HoldsPruning(syncOptions ...string) bool {
	all := strings.ToLower(strings.Join(syncOptions, ","))
	return strings.Contains(all, "prune=false") || strings.Contains(all, "prune=confirm")
}
