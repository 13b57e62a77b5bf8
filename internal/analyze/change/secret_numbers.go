package change

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// hideSecretNumbers replaces the field values of one side that would state a placeholder number as a fact.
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
	}
}
