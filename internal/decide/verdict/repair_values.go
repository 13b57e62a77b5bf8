package verdict

import (
	"context"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/analyze/repair"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

// pointToValues moves the advice of a failed check from a chart's templates to the release's values.
// An edit of a template that other releases use would pass the check, and open all of them.
func (r runner) pointToValues(ctx context.Context, c *Check) {
	d, job := c.Report, c.repair
	isInTemplate := func(object result.Ref) bool {
		isChanged := func(in result.Input) bool {
			return inventory.KeyOf(in.Head) == inventory.KeyOf(object) && in.Head.Source == object.Source
		}
		return strings.Contains("/"+object.Source.File, "/templates/") && !slices.ContainsFunc(d.Inputs, isChanged)
	}
	var objects []*result.Ref
	for i := range d.Calls {
		call := &d.Calls[i]
		for j := range call.Why {
			objects = append(objects, &call.Why[j].Object)
		}
		for j := range call.MissingImports {
			objects = append(objects, &call.MissingImports[j].Object)
		}
	}
	objects = slices.DeleteFunc(objects, func(object *result.Ref) bool { return !isInTemplate(*object) })
	var edits []*repair.Edit
	for i := range job.Edits {
		if e := &job.Edits[i]; d.Patch == "" && strings.Contains("/"+e.Object.Source.File, "/templates/") {
			edits = append(edits, e)
		}
	}
	if len(objects)+len(edits) == 0 {
		return
	}
	repository, err := r.openRepository(ctx, []*Check{c}, delivery.OnlyInput)
	if err != nil {
		return // the head is not in files that can be edited
	}
	located := map[result.Ref]result.Source{}
	locate := func(e *repair.Edit) {
		at, key := repository.ValuesOf(ctx, c.name, *e)
		located[e.Object], e.ValuesKey = job.read.Sides.Places.InReport(at), key
	}
	for _, e := range edits {
		locate(e)
		objects = append(objects, &e.Object)
	}
	for _, object := range objects {
		if _, isKnown := located[*object]; !isKnown {
			locate(&repair.Edit{Fix: result.Fix{Object: *object, Field: "spec"}})
		}
		if at := located[*object]; at.File != "" {
			object.Source = at
		}
	}
}
