package verdict

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
)

// trialMessage describes the subject of a trial, and why the trial does not pass.
func trialMessage(assumes render.Assumption, subject, failure string) effect.Message {
	switch assumes {
	case render.SameInput:
		return effect.Problem("the change affects proxies outside namespace %s (%s), but -n %[1]s omits them from this report.",
			subject, failure).
			Next("Add -A to include them.")
	case render.WithValues:
		return effect.Problem("with the Helm values in %s, %s.", subject, failure).
			Explain("Nothing in the input shows which values are deployed.").
			Next(`To see the result for these values, use --values, or add the chart to the "releases" list in .mesh-audit.yaml.`)
	case render.WithoutAdopted:
		return effect.Problem(`the change adds %s to Flux, Argo CD or the "releases" list.`, subject).
			Explain("If that is new to the cluster, %s.", failure).
			Next("Check that it is already deployed. For Flux and Argo CD, you can then add that path " + effect.ToInput + ".")
	case render.WithGatewayPods:
		return effect.Problem("a Gateway in %s selects none of the installed gateways.", subject).
			Explain("If another repository installs its gateway, %s.", failure).
			Next("Correct the Gateway's selector, or add its gateway " + effect.ToInput + ".")
	default:
		return effect.Problem("nothing in the input shows that %s is deployed.", subject).
			Explain("Without it, %s.", failure).
			Next("If it is deployed, add its own path " + effect.ToInput + ". Otherwise, skip it with --exclude.")
	}
}

var gapCodes = map[render.Assumption]result.GapCode{
	render.SameInput:          "other-namespaces",
	render.WithValues:         "with-values",
	render.WithoutOverlays:    "without-paths",
	render.WithoutUnconfirmed: "without-paths",
	render.WithoutAdopted:     "without-adopted",
	render.WithGatewayPods:    "with-gateway-pods",
}

const passesWithValues = "The change edits a Helm chart that no release refers to, or its values. " +
	"The check also passes with the chart's values files in the repository. This report shows the result for the default values."

// trials returns the assumptions that could turn a passing comparison into a failure.
func (o Options) trials(d *result.Diff, offered []render.Trial) []render.Trial {
	changed := d.Summary.Changed + d.Summary.IdleChanged + d.Summary.AssumedGatewaysChanged
	proxiesChange := changed > 0 || len(d.Inputs) > 0 && o.Filter != "" // a policy can hide nothing else
	matters := map[render.Assumption]bool{
		render.SameInput: o.SelectsByInput, render.WithValues: true, render.WithoutAdopted: true, render.WithGatewayPods: len(d.Inputs) > 0,
		render.WithoutOverlays: !proxiesChange, render.WithoutUnconfirmed: proxiesChange || d.Summary.AssumedChanged > 0,
	}
	return slices.DeleteFunc(append([]render.Trial{{Assumes: render.SameInput}}, offered...), func(t render.Trial) bool {
		return !matters[t.Assumes] || len(o.Conditions) == 0 && t.Assumes != render.SameInput
	})
}

// withTrials compares the meshes as they were read, and then under the other assumptions that rendering found.
func (o Options) withTrials(ctx context.Context, read *input.Pair) (comparison, error) {
	c, err := o.inEveryOrder(ctx, read)
	if err != nil {
		return c, err
	}
	// If fewer requests fail with the resources that might only have moved, a blocking gap replaces those failures.
	if moves, found := find(read.Trials, render.WithMoves); found && gate.FailingRequests(c.report) > 0 {
		moved, err := o.under(ctx, moves, read, o.inEveryOrder)
		if err != nil {
			return c, err
		}
		if moved.report != nil && gate.FailingRequests(moved.report) < gate.FailingRequests(c.report) {
			c = moved
		}
	}
	if err := o.runTrials(ctx, c); err != nil {
		return c, err
	}
	o.applyAccepted(c.report, c.Head) // to the gaps of the trials
	return c, nil
}

// runTrials adds a blocking gap for each trial that fails or has no verdict. If a trial's input cannot be loaded or has no
// proxies, it is not what is deployed, and the trial resolves nothing.
func (o Options) runTrials(ctx context.Context, c comparison) error {
	d := c.report
	trials := o.trials(d, c.Trials)
	values, resolves := find(trials, render.WithValues)
	if o.try(d, values.Resolves).Result != result.GatePassed {
		return nil
	}
	o.Conditions = gate.Listed(o.Conditions)
	o.skipsLint = !gate.NeedsFindings(o.Conditions) // under an assumption, a finding proves no mistake
	var gaps []result.Gap
	risks := newTrialRisks(d)
	passed := map[[2]string]bool{} // by the digests of a preview
	if digests, ok := values.PreviewDefaults(ctx, d.Inputs); ok {
		passed[digests] = !slices.ContainsFunc(d.Gaps, values.Resolves)
	}
	for _, t := range trials {
		digests, previewed := t.Preview(ctx, d.Inputs)
		if previewed && (passed[digests] || digests[0] == digests[1] && len(d.Groups) == 0) {
			continue
		}
		outcome, blocking, err := o.runTrial(ctx, t, values, c.Pair, risks)
		if err != nil {
			return err
		}
		gaps = append(gaps, blocking...)
		passed[digests] = previewed && outcome == result.GatePassed
		if t.Assumes == render.WithValues && outcome == result.GateIncomplete {
			resolves = false
		}
	}
	if resolves {
		d.Gaps = slices.DeleteFunc(d.Gaps, values.Resolves)
	}
	if resolves && len(gaps) == 0 {
		gaps = []result.Gap{{Kind: result.Assumed, Text: passesWithValues}}
	}
	d.Gaps = append(d.Gaps, gaps...)
	d.Warnings = append(d.Warnings, risks.warnings...)
	return ctx.Err()
}

// runTrial returns the result of one trial, with a gap if it blocks the check. values is any of the trials WithValues.
// It adds the warnings of a passing trial to risks.
func (o Options) runTrial(ctx context.Context, t, values render.Trial, read *input.Pair, risks *trialRisks,
) (result.GateResult, []result.Gap, error) {
	c, err := o.under(ctx, t, read, o.widened().inEveryOrder)
	d := c.report
	if err != nil || d == nil || !effect.HasProxies(d) {
		return result.GateIncomplete, nil, err
	}
	awaitsValues := func(g result.Gap) bool { return t.Assumes != render.WithValues && values.Resolves(g) }
	decision := o.try(d, awaitsValues)
	outcome := decision.Result
	if outcome == result.GatePassed {
		risks.add(t, o.Select.Namespace, d)
		return outcome, nil, nil
	}
	gap := o.gapFor(t, describeTrial(decision))
	if invalid := invalidInput(decision); t.Assumes == render.WithValues && invalid.File != "" {
		message := effect.MessageOf(gap).
			Next(`Correct this error. If other values are deployed, add the chart with those to the "releases" list in .mesh-audit.yaml.`)
		message.ErrorAt = invalid
		gap = message.Describe(gap)
	}
	gap.Digest = accept.TrialDigest(gap.Code, d)
	if hosts := gate.ReportedHosts(d, o.Conditions); hosts > 0 && outcome == result.GateFailed {
		gap.Facts = append(gap.Facts, strconv.Itoa(hosts))
	}
	return outcome, []result.Gap{gap}, nil
}

func find(trials []render.Trial, a render.Assumption) (render.Trial, bool) {
	if i := slices.IndexFunc(trials, func(t render.Trial) bool { return t.Assumes == a }); i >= 0 {
		return trials[i], true
	}
	return render.Trial{}, false
}

func (o Options) gapFor(t render.Trial, problem string) result.Gap {
	file, subject := cmp.Or(t.Files...), cmp.Or(strings.Join(t.Files, " and "), o.Select.Namespace)
	if t.Assumes == render.WithValues {
		file = t.Files[len(t.Files)-1] // it takes precedence
	} else if t.OmitsFiles() {
		subject = strings.Join(t.Files, " or ")
	}
	gap := trialMessage(t.Assumes, subject, problem).Describe(result.Gap{Kind: result.Unmodelled, Blocks: result.BlocksAll})
	gap.Code = gapCodes[t.Assumes]
	gap.Facts = slices.Clone(t.Files)
	if file != "" {
		gap.Object = result.Ref{Kind: "File", Name: file, Source: result.Source{File: file}}
	}
	return gap
}

// under runs a layer under the assumption of a trial. The report is nil if the meshes cannot be loaded or have no selected proxy.
func (o Options) under(ctx context.Context, t render.Trial, read *input.Pair, next layer) (comparison, error) {
	assumed, err := read.Under(ctx, t)
	if err != nil {
		return comparison{}, ctx.Err()
	}
	c, err := next(ctx, assumed)
	if errors.Is(err, ErrNoProxy) {
		return comparison{}, nil
	}
	return c, err
}

// try evaluates the conditions without some gaps, and does not modify the report.
func (o Options) try(d *result.Diff, ignored func(result.Gap) bool) gate.Decision {
	tried := *d
	tried.Gaps = slices.DeleteFunc(slices.Clone(d.Gaps), ignored)
	return gate.Decide(&tried, o.Conditions)
}

// describeTrial says why a trial does not pass. It quotes the error of unread input, because the trial's report is not shown.
func describeTrial(decision gate.Decision) string {
	i := slices.IndexFunc(decision.Gates, func(g result.Gate) bool { return g.Result == decision.Result })
	if i < 0 {
		return "their results differ"
	}
	if decision.Result == result.GateFailed {
		return decision.Gates[i].Reason
	}
	unread := quotedError(decision)
	if reason.IsDocument(unread.Code) {
		unread.Text = unread.Object.Source.String() + ": " + unread.Text
	}
	return "there is no verdict (" + strings.TrimSuffix(cmp.Or(unread.Text, decision.Gates[i].Reason), ".") + ")"
}

// quotedError returns the first source that could not be read, or else the first such document, or else the zero value.
func quotedError(decision gate.Decision) (document result.DiffReason) {
	for _, r := range decision.Reasons {
		if reason.IsDocument(r.Code) {
			document = cmp.Or(document, r)
		} else if r.Kind == result.ReasonUnread {
			return r
		}
	}
	return document
}

// invalidInput locates the error that describeTrial quotes, if the change brings it about.
func invalidInput(decision gate.Decision) result.Source {
	unread := quotedError(decision)
	isDownload := effect.IsFailedDownload(result.Gap{Kind: result.Unread, Code: unread.Code})
	isOfWholeChart := unread.Object.Kind == "Chart" // the values can be invalid, or lack one that a job passes
	if decision.Result != result.GateIncomplete || unread.Side != "head" || isDownload || isOfWholeChart {
		return result.Source{}
	}
	return unread.Object.Source
}
