package verdict

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
)

// Unchanged returns the report of an environment whose input the change does not touch.
func Unchanged(environment string, conditions []gate.Condition, warnings []result.Warning) *result.Diff {
	d := blank(environment)
	d.Unchanged, d.Warnings = true, warnings
	gate.Diff(d, conditions)
	return d
}

// blank returns a report without an analysis.
func blank(environment string, gaps ...result.Gap) *result.Diff {
	empty := &result.Audit{Mesh: result.MeshInfo{ControlPlanes: []result.ControlPlane{}}, Gaps: gaps}
	d := audit.Compare(empty, empty, "", "")
	d.Environment = environment
	return d
}

// Unread returns the report of an environment that could not be loaded.
func Unread(environment string, err error) *result.Diff {
	d := blank(environment, result.Gap{Kind: result.Unread, Text: err.Error()})
	d.Result = result.GateIncomplete
	return d
}

// Combine returns the worst of several environments' reports, with the others attached. Among equals, the first one leads.
func Combine(reports []*result.Diff) *result.Diff {
	rank := func(d *result.Diff) int {
		order := []result.GateResult{result.GateFailed, result.GateIncomplete, result.GatePassed}
		if d.Unchanged && d.Result == result.GatePassed {
			return len(order)
		}
		return slices.Index(order, d.Result)
	}
	reports = slices.SortedStableFunc(slices.Values(reports), func(a, b *result.Diff) int { return rank(a) - rank(b) })
	worst := *reports[0]
	worst.OtherEnvironments = reports[1:]
	return &worst
}
