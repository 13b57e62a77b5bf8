package diff

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// markDefiningInputs sets Change.DefinedBy.
func (c *comparer) markDefiningInputs() {
	for i := range c.out.Changes {
		switch change := &c.out.Changes[i]; {
		case change.Service == "" || change.Folded != nil:
		case change.Kind == result.Gained:
			change.DefinedBy = c.definingInputs(change, c.head, c.base)
		case change.Kind == result.Lost:
			change.DefinedBy = c.definingInputs(change, c.base, c.head)
		}
	}
}

// definingInputs returns the edits of the Services and ServiceEntries of a host that a proxy has on only one side.
// If both meshes have the host, the edit must be able to add or remove it, and the change's own evidence must name the edit.
func (c *comparer) definingInputs(change *result.Change, with, without *side) (ids []string) {
	isOneSided := len(without.services[change.Service]) == 0
	for _, svc := range with.services[change.Service] {
		i, isEdited := c.inputs.byObject[objectOf(svc.Ref)]
		if !isEdited {
			continue
		}
		in := &c.out.Inputs[i]
		editsDefinition := in.Change != "changed" || slices.ContainsFunc(in.Fields, definesHost)
		if editsDefinition && (isOneSided || slices.Contains(change.Inputs, in.ID)) && !slices.Contains(ids, in.ID) {
			ids = append(ids, in.ID)
		}
	}
	return ids
}

func definesHost(f result.FieldChange) bool {
	return strings.HasPrefix(f.Path, "spec.hosts") || strings.HasPrefix(f.Path, "spec.ports") ||
		strings.Contains(f.Path+f.Before+f.After, "exportTo")
}
