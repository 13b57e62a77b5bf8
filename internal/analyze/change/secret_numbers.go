package change

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

var percentage = regexp.MustCompile(`[\d.]+%`)

// hideSecretNumbers rewrites the field values and shares of one side that would state a placeholder number as a fact.
func hideSecretNumbers(d *result.Diff, m *mesh.Mesh, side int) {
	for _, gap := range m.Snapshot.AllGaps() {
		field, ok := effect.SecretField(gap)
		if !ok {
			continue
		}
		for _, in := range d.Inputs {
			for i := range in.Fields {
				f := &in.Fields[i]
				rest, contains := strings.CutPrefix(field+".", f.Path)
				if value := []*string{&f.Before, &f.After}[side]; contains && strings.ContainsAny(rest[:1], ".[") && *value != "" &&
					keyOf(in.Ref()) == keyOf(gap.Object) {
					*value = "(depends on a Secret)"
				}
			}
		}
		isRoute := func(vs *mesh.VirtualService) bool { return keyOf(vs.Ref()) == keyOf(gap.Object) }
		for i := range d.Calls {
			c := &d.Calls[i]
			o := []*result.Outcome{&c.Before, &c.After}[side]
			if (effect.RouteDetail(field) == "weights" || strings.Contains(field, ".abort.percentage")) && percentage.MatchString(o.Text) &&
				slices.ContainsFunc(m.Views, func(v *mesh.View) bool { return slices.ContainsFunc(routesOf(v, c.Host), isRoute) }) {
				o.Text, o.Notes = percentage.ReplaceAllString(o.Text, "an unknown share"), append(o.Notes, gap.Text)
			}
		}
	}
}
