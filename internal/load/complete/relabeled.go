package complete

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
)

// InjectionForChange assumes sidecar injection in the named namespaces, both before and after a change.
// If the change edits a namespace's injection labels, the labels apply instead, so that the assumption cannot hide the edit.
func InjectionForChange(namespaces []string, base, head []*load.Result) (out Injection) {
	before, after := namespaceLabels(base), namespaceLabels(head)
	for _, name := range namespaces {
		was := before[name]
		is, declared := after[name]
		switch {
		case !declared, was[labelNamespace] == is[labelNamespace] && was[labelRevision] == is[labelRevision] &&
			was[labelAmbient] == is[labelAmbient]:
			out.Namespaces = append(out.Namespaces, name)
		case !tells(was): // the assumption still describes the base
			out.Unlabelled = append(out.Unlabelled, name)
		}
	}
	return out
}

// namespaceLabels returns the labels of each Namespace manifest. Later inputs take precedence.
func namespaceLabels(inputs []*load.Result) map[string]map[string]string {
	labels := map[string]map[string]string{}
	for _, r := range inputs {
		for _, o := range r.Objects {
			if ns, ok := o.Obj.(*corev1.Namespace); ok {
				labels[ns.Name] = ns.Labels
			}
		}
	}
	return labels
}
