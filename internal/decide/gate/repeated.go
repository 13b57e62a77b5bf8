package gate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// evaluate returns the result of Diff and the reason of the first condition that fails, if any. It does not modify the report.
func evaluate(d *result.Diff, conditions []Condition) (passes bool, failure string) {
	out := *d
	out.Gaps, out.Warnings, out.Gates = slices.Clone(d.Gaps), nil, nil
	passes = Diff(&out, conditions) == result.GatePassed
	if i := slices.IndexFunc(out.Gates, func(g result.Gate) bool { return g.Result == result.GateFailed }); i >= 0 {
		failure = out.Gates[i].Reason
	}
	return passes, failure
}

// Passes reports whether Diff would pass. It does not modify the report.
func Passes(d *result.Diff, conditions []Condition) bool {
	passes, _ := evaluate(d, conditions)
	return passes
}

// OutsideNamespace returns a blocking gap for a report on one namespace, unless the comparison of all proxies passes too.
func OutsideNamespace(unfiltered *result.Diff, conditions []Condition, namespace string) []result.Gap {
	passes, reason := evaluate(unfiltered, conditions)
	if passes {
		return nil
	}
	if reason != "" {
		reason = " (" + reason + ")"
	}
	return []result.Gap{{Kind: result.Unmodelled, Blocks: result.BlocksAll, Text: fmt.Sprintf(
		"The change affects proxies outside namespace %s%s, but -n %[1]s omits them from this report. Add -A to include them.",
		namespace, reason)}}
}

// HiddenBy returns a blocking gap for a passing report, if the comparison fails without some paths that might not be deployed.
func HiddenBy(paths []string, without *result.Diff, conditions []Condition) []result.Gap {
	_, reason := evaluate(without, conditions)
	return failsIf(paths[0], reason, "Nothing in the input shows that %s is deployed. Without it, %s. "+
		"If it is deployed, name it with -f. Otherwise, skip it with --exclude.", strings.Join(paths, " or "))
}

// NewlyDeployed returns a blocking gap for a passing report, if the comparison fails when only the head deploys some paths.
func NewlyDeployed(paths []string, trial *result.Diff, conditions []Condition) []result.Gap {
	_, reason := evaluate(trial, conditions)
	return failsIf(paths[0], reason, "The change deploys %s through Flux or Argo CD. If that is new to the cluster, %s. "+
		"If it is already deployed, add that exact path with -f, or accept the change with --accept REASON.", strings.Join(paths, " and "))
}

// WithValues evaluates a comparison with Helm values files that might be deployed. It returns a blocking gap if a condition fails.
func WithValues(files []string, trial *result.Diff, conditions []Condition) (passes bool, failures []result.Gap) {
	passes, reason := evaluate(trial, conditions)
	return passes, failsIf(files[len(files)-1], reason,
		"With the Helm values in %s, %s. Nothing in the input shows which values are deployed. "+
			"To see the result for these values, use --values, or add the chart to the \"releases\" list in .mesh-audit.yaml.",
		strings.Join(files, " and "))
}

// PassesWithValues states the assumption of a comparison that passes with every values file.
func PassesWithValues() []result.Gap {
	return []result.Gap{{Kind: result.Assumed, Text: "The change edits a Helm chart that no release refers to, or its values. " +
		"The check also passes with the chart's values files in the repository. This report shows the result for the default values."}}
}

func failsIf(file, reason, format, condition string) []result.Gap {
	if reason == "" {
		return nil
	}
	return []result.Gap{{
		Kind: result.Unmodelled, Blocks: result.BlocksAll, Text: fmt.Sprintf(format, condition, reason),
		Object: result.Ref{Kind: "File", Name: file, Source: result.Source{File: file}},
	}}
}
