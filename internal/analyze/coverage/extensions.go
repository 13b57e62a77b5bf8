package coverage

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// checkExtensions covers edits to the filters that a proxy receives apart from its listeners (ECDS). Traces see only their names.
func (c *Comparison) checkExtensions() {
	configures := func(f result.FieldChange) bool {
		return strings.HasPrefix(f.Path, "spec.pluginConfig") || strings.HasPrefix(f.Path, "spec.configPatches")
	}
	for i := range c.Diff.Inputs {
		in := &c.Diff.Inputs[i]
		if slices.ContainsFunc(in.Fields, configures) && slices.ContainsFunc(c.Diff.Changes, func(change result.Change) bool {
			return change.Type == "ecds" && change.Kind == result.Changed && slices.Contains(change.Inputs, in.ID)
		}) {
			c.gaps.Block("filter-configuration", in.Ref(),
				effect.Problem("the change reconfigures a filter that can deny or reroute requests, and that mesh-audit does not simulate."))
		}
	}
}
