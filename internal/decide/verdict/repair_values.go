package verdict

import (
	"context"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

// citeReleases replaces the shared templates in the advice of a check with the names of the releases.
// An edit of such a template would pass the check, and open every release. Only a trial can show which values to edit instead.
// It also replaces a template in which the search for a patch found no place.
func (r runner) citeReleases(ctx context.Context, c *Check) {
	d := c.Report
	objects := templatesToEdit(d)
	if len(objects) == 0 {
		return
	}
	repository, err := r.openRepository(ctx, []*Check{c}, delivery.OnlyInput)
	if err != nil {
		return // the head is not in files that can be edited
	}
	releases := map[result.Ref]string{}
	d.Releases = map[result.Ref]string{}
	for _, object := range objects {
		if _, isKnown := releases[*object]; !isKnown {
			name, isShared := repository.ReleaseOf(ctx, c.name, *object)
			isRefused := d.Patch == "" && slices.ContainsFunc(d.Repair, func(fix result.Fix) bool { return fix.Object == *object })
			if !isShared && !isRefused {
				name = ""
			}
			releases[*object] = name
		}
		release := releases[*object]
		i := slices.IndexFunc(d.Inputs, func(in result.Input) bool { return inventory.KeyOf(in.Head) == inventory.KeyOf(*object) })
		if isEdited := i >= 0 && d.Inputs[i].Head.Source == object.Source; release != "" && !isEdited {
			object.Source = result.Source{}
			d.Releases[*object] = release
		}
	}
}

// templatesToEdit returns the resources from charts that a report's causes, imports and repair name.
func templatesToEdit(d *result.Diff) (objects []*result.Ref) {
	addFixes := func(fixes []result.Fix) {
		for i := range fixes {
			objects = append(objects, &fixes[i].Object)
		}
	}
	for i := range d.Calls {
		call := &d.Calls[i]
		for j := range call.Why {
			objects = append(objects, &call.Why[j].Object, &call.Why[j].Requires)
		}
		addFixes(call.MissingImports)
	}
	for i := range d.Findings.New {
		if fixes := d.Findings.New[i].Fix; len(fixes) > 0 && fixes[0].Object.Kind == "Sidecar" {
			addFixes(fixes)
		}
	}
	if d.Patch == "" {
		addFixes(d.Repair)
	}
	return slices.DeleteFunc(objects, func(object *result.Ref) bool { return !strings.Contains("/"+object.Source.File, "/templates/") })
}
