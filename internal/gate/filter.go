package gate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// evaluate returns a copy of the report with the outcomes of the conditions.
func evaluate(d *result.Diff, conditions []Condition) *result.Diff {
	out := *d
	out.Gaps, out.Warnings, out.Gates = slices.Clone(d.Gaps), nil, nil
	Diff(&out, conditions)
	return &out
}

// Passes reports whether Diff would pass. It does not modify the report.
func Passes(d *result.Diff, conditions []Condition) bool {
	return evaluate(d, conditions).Result == result.GatePassed
}

// OutsideNamespace returns a blocking gap for a report on one namespace, unless the comparison of all proxies passes too.
func OutsideNamespace(unfiltered *result.Diff, conditions []Condition, namespace string) []result.Gap {
	all := evaluate(unfiltered, conditions)
	if all.Result == result.GatePassed {
		return nil
	}
	reason := ""
	if i := slices.IndexFunc(all.Gates, func(g result.Gate) bool { return g.Result == result.GateFailed }); i >= 0 {
		reason = " (" + all.Gates[i].Reason + ")"
	}
	return []result.Gap{{Kind: result.Unmodelled, Blocks: result.BlocksAll, Text: fmt.Sprintf(
		"The change affects proxies outside namespace %s%s, but -n %[1]s omits them from this report. Add -A to include them.",
		namespace, reason)}}
}

// HiddenBy returns a blocking gap for a passing report, if the comparison fails without some paths that might not be deployed.
func HiddenBy(paths []string, without *result.Diff, conditions []Condition) []result.Gap {
	outcomes := evaluate(without, conditions).Gates
	i := slices.IndexFunc(outcomes, func(g result.Gate) bool { return g.Result == result.GateFailed })
	if i < 0 {
		return nil
	}
	return []result.Gap{{
		Kind: result.Unmodelled, Blocks: result.BlocksAll,
		Object: result.Ref{Kind: "File", Name: paths[0], Source: result.Source{File: paths[0]}},
		Text: fmt.Sprintf("Nothing in the input shows that %s is deployed. Without it, %s. If it is deployed, name it with -f. "+
			"Otherwise, skip it with --exclude.", strings.Join(paths, " or "), outcomes[i].Reason),
	}}
}
