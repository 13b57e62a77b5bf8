package delivery

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/repair"
)

// FileOfList returns the patch or values file that spells out a list of a rendered resource, from the root of the repository.
// It returns "" if only the resource's manifest has the list, or if it finds no file.
func (r *Repository) FileOfList(environment string, object result.Ref, field string) string {
	addition := repair.Edit{Fix: result.Fix{Object: object, Field: field, YAML: "- entry"}}
	for _, t := range r.placer.tasksFor(&Repair{Environment: environment}, []repair.Edit{addition}) {
		if len(t.methods) > 0 && t.methods[0].kind == editValue {
			return r.placer.fromTop(t.methods[0].file.path)
		}
	}
	return ""
}
