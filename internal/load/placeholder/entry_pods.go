package placeholder

import (
	"maps"
	"slices"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// selectingEntry is a ServiceEntry with a workloadSelector.
type selectingEntry struct {
	ref      result.Ref
	selector map[string]string
}

// lacksPods reports whether an entry selects nothing in the input, but an operator or an unrendered release might create its pods.
func (x *index) lacksPods(e selectingEntry) bool {
	namespace := e.ref.Namespace
	isUnknown := x.inventory.Managed(namespace) && x.inventory.Workloads(namespace).Presence == inventory.Unknown
	return isUnknown && !x.hasWorkload(namespace, e.selector)
}

// entryPods assumes an endpoint for each ServiceEntry that lacksPods, as backendsFor does for a Service. before is the previous
// revision, or x. An entry that had another selector or real pods there gets none, because that edit might be a mistake.
func (x *index) entryPods(before *index) (out []assumption) {
	for _, e := range x.selectingEntries {
		isEdited := slices.ContainsFunc(before.selectingEntries, func(old selectingEntry) bool {
			isSame := inventory.KeyOf(old.ref) == inventory.KeyOf(e.ref)
			return isSame && (!maps.Equal(old.selector, e.selector) || !before.lacksPods(old))
		})
		if isEdited || !x.lacksPods(e) {
			continue
		}
		entry := &networkingv1.WorkloadEntry{TypeMeta: istioType("WorkloadEntry"), ObjectMeta: marked(e.ref.Namespace, e.ref.Name+".entry")}
		entry.Spec.Address = address(entry.Namespace + "/" + entry.Name)
		entry.Spec.Labels = union(e.selector, entry.Labels)
		out = append(out, assume(e.ref, []runtime.Object{entry},
			"ServiceEntry %s/%s has no pods in the input. It is assumed to accept requests, because a Kubernetes operator "+
				"or a release that was not rendered may deploy them.", e.ref.Namespace, e.ref.Name).withTopic(effect.AssumedServiceTopic))
	}
	return out
}
