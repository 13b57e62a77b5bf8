package input

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// attributeRemovals points the resources that a chart no longer renders to the values that the change edits.
func attributeRemovals(base, head *load.Result) {
	if base == nil || head == nil || head.Rendering == nil || len(head.Rendering.Removed) == 0 {
		return
	}
	edits := map[snapshot.Key]result.Source{}
	for _, r := range head.Rendering.Removed {
		edits[snapshot.Key{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name}] = r.Source
	}
	for i := range base.Objects {
		o := &base.Objects[i]
		meta, ok := o.Obj.(metav1.Object)
		if !ok {
			continue
		}
		key := snapshot.Key{Kind: o.Obj.GetObjectKind().GroupVersionKind().Kind, Namespace: meta.GetNamespace(), Name: meta.GetName()}
		if edit, removed := edits[key]; removed {
			o.Source, o.TextLines = edit, nil
		}
	}
}
