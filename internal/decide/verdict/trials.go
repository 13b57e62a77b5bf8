package verdict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/shared/edits"
)

// trial repeats a passing comparison under another assumption, because an assumption can hide a failure.
type trial struct {
	input.Trial
	file    string // where the gap is reported
	subject string
	message string // a format for the subject and the reason that the trial does not pass
	// resolves reports that the trial is one of those that together show the effect of an edit to an undeployed chart.
	resolves bool
}

const (
	otherNamespaces = "The change affects proxies outside namespace %s (%s), but -n %[1]s omits them from this report. Add -A to include them."
	withValues      = "With the Helm values in %s, %s. Nothing in the input shows which values are deployed. " +
		"To see the result for these values, use --values, or add the chart to the \"releases\" list in .mesh-audit.yaml."
	withoutPaths = "Nothing in the input shows that %s is deployed. Without it, %s. " +
		"If it is deployed, name it with -f. Otherwise, skip it with --exclude."
	newlyDeployed = "The change adds %s to Flux, Argo CD or the \"releases\" list. If that is new to the cluster, %s. " +
		"If it is already deployed, accept the change with --accept REASON. For Flux and Argo CD, you can instead add that path with -f."
	withGatewayPods = "A Gateway in %s selects none of the installed gateways. If another repository installs its gateway, %s. " +
		"Correct the Gateway's selector, or add its gateway with -f."
	passesWithValues = "The change edits a Helm chart that no release refers to, or its values. " +
		"The check also passes with the chart's values files in the repository. This report shows the result for the default values."
)

// trials also returns a test for the gaps that they resolve.
func (o Options) trials(base, head *input.Mesh, d *result.Diff) (trials []trial, resolved func(result.Gap) bool) {
	resolved = func(result.Gap) bool { return false }
	if o.SelectsByInput {
		same := input.Trial{Read: func(context.Context) (_, _ *input.Mesh, _ error) { return base, head, nil }}
		trials = append(trials, trial{Trial: same, subject: o.Select.Namespace, message: otherNamespaces})
	}
	if len(o.Conditions) == 0 {
		return trials, resolved
	}
	values, awaitsValues := o.Sides.ValuesTrials()
	for _, t := range values {
		trials, resolved = append(trials, trial{t, t.Files[len(t.Files)-1], strings.Join(t.Files, " and "), withValues, true}), awaitsValues
	}
	unconfirmed, adopted := o.Sides.DeploymentTrials(d.Summary.Changed > 0 || len(d.Inputs) > 0 && o.Filter != "")
	if files := unconfirmed.Files; len(files) > 0 {
		trials = append(trials, trial{unconfirmed, files[0], strings.Join(files, " or "), withoutPaths, false})
	}
	if files := adopted.Files; len(files) > 0 {
		trials = append(trials, trial{adopted, files[0], strings.Join(files, " and "), newlyDeployed, false})
	}
	if t := o.Sides.GatewayTrial(head); len(t.Files) > 0 && len(d.Inputs) > 0 {
		trials = append(trials, trial{t, t.Files[0], t.Files[0], withGatewayPods, false})
	}
	return trials, resolved
}

// runTrials adds a blocking gap for each trial that fails or has no verdict. If a trial's input cannot be loaded or has no
// proxies, it is not what is deployed, and the trial resolves nothing.
func (o Options) runTrials(ctx context.Context, base, head *input.Mesh, d *result.Diff) error {
	trials, resolved := o.trials(base, head, d)
	if outcome, _ := o.try(d, resolved); outcome != result.GatePassed {
		return nil
	}
	o.skipsLint = !gate.NeedsFindings(o.Conditions) && !edits.NoShortcuts
	var gaps []result.Gap
	resolves := slices.ContainsFunc(trials, func(t trial) bool { return t.resolves })
	passed := map[[2]string]bool{} // by the digests of a preview
	for _, t := range trials {
		digests, previewed := t.preview(ctx, d)
		if previewed && (passed[digests] || digests[0] == digests[1] && d.Summary.Changed == 0) {
			continue
		}
		var other *result.Diff
		if base, head, err := t.Read(ctx); err == nil {
			if other, err = o.widened().compare(ctx, base, head); err != nil && !errors.Is(err, ErrNoProxy) {
				return err
			}
		}
		if other == nil || !gate.HasProxies(other) {
			resolves = resolves && !t.resolves
			continue
		}
		accept.Apply(other, o.Accepted, o.Paths)
		if outcome, reason := o.try(other, func(g result.Gap) bool { return !t.resolves && resolved(g) }); outcome != result.GatePassed {
			resolves = resolves && (!t.resolves || outcome == result.GateFailed)
			gap := result.Gap{Kind: result.Unmodelled, Blocks: result.BlocksAll, Text: fmt.Sprintf(t.message, t.subject, reason)}
			if t.file != "" {
				gap.Object = result.Ref{Kind: "File", Name: t.file, Source: result.Source{File: t.file}}
			}
			gaps = append(gaps, gap)
		} else if previewed {
			passed[digests] = true
		}
	}
	if resolves {
		if d.Gaps = slices.DeleteFunc(d.Gaps, resolved); len(gaps) == 0 {
			gaps = []result.Gap{{Kind: result.Assumed, Text: passesWithValues}}
		}
	}
	d.Gaps = append(d.Gaps, gaps...)
	return ctx.Err()
}

func (t trial) preview(ctx context.Context, d *result.Diff) (digests [2]string, ok bool) {
	if t.Preview == nil || edits.NoShortcuts {
		return digests, false
	}
	var files []string
	for i := range d.Inputs {
		files = append(files, d.Inputs[i].Ref().Source.File)
	}
	return t.Preview(ctx, files)
}

// doubtRemovals repeats a failing comparison with the resources that might only have moved. If fewer requests fail with them,
// it returns that report, which has a blocking gap instead of those failures. Later trials then keep the resources too.
func (o *Options) doubtRemovals(ctx context.Context, d *result.Diff) (*result.Diff, error) {
	sides := o.Sides.KeepingMovedResources()
	if sides == nil || gate.FailingRequests(d) == 0 {
		return d, nil
	}
	base, head, err := sides.Read(ctx)
	if err != nil {
		return nil, err
	}
	other, err := o.compare(ctx, base, head)
	if err != nil {
		return nil, err
	}
	if accept.Apply(other, o.Accepted, o.Paths); gate.FailingRequests(other) >= gate.FailingRequests(d) {
		return d, nil
	}
	o.Sides = sides
	return other, nil
}

// try evaluates the conditions without some gaps, and does not modify the report.
func (o Options) try(d *result.Diff, ignored func(result.Gap) bool) (outcome result.GateResult, reason string) {
	tried := *d
	tried.Gaps, tried.Warnings = slices.DeleteFunc(slices.Clone(d.Gaps), ignored), nil
	outcome, reason = gate.Diff(&tried, o.Conditions), "their results differ"
	if i := slices.IndexFunc(tried.Gates, func(g result.Gate) bool { return g.Result == outcome }); i >= 0 {
		if reason = tried.Gates[i].Reason; outcome == result.GateIncomplete {
			reason = "there is no verdict (" + strings.TrimSuffix(cmp.Or(firstUnread(tried.Unaccepted()), reason), ".") + ")"
		}
	}
	return outcome, reason
}

// firstUnread describes an invalid input, because the report of a trial is not shown. It returns "" if there is none.
func firstUnread(d *result.Diff) string {
	if i := slices.IndexFunc(d.Gaps, func(g result.Gap) bool { return g.Kind == result.Unread }); i >= 0 {
		return d.Gaps[i].Text
	}
	if i := slices.IndexFunc(d.Diagnostics, func(found result.Diagnostic) bool { return found.Blocking() }); i >= 0 {
		return fmt.Sprintf("%s: %s", d.Diagnostics[i].Source, d.Diagnostics[i].Text)
	}
	return ""
}
