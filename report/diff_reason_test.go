package report_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
	"github.com/mesh-audit/mesh-audit/report"
)

// fact is one result of an analysis.
type fact struct {
	name string
	// text is part of the text of the fact's reason, and headline starts its statement. Both are empty if it has no reason.
	text, headline string
	add            func(*result.Diff)
}

func withCall(c result.CallChange) func(*result.Diff) {
	return func(d *result.Diff) { d.Calls = append(d.Calls, c) }
}

func withGap(g result.Gap) func(*result.Diff) {
	return func(d *result.Diff) { d.Gaps = append(d.Gaps, g) }
}

var (
	editedWorkload = result.Ref{Kind: "Deployment", Namespace: "shop", Name: "web", Source: result.Source{File: "web.yaml", Line: 3}}
	grownGroup     = result.DiffGroup{Proxies: []string{"web"}, BaseBytes: result.Bytes{Total: 100}, HeadBytes: result.Bytes{Total: 200}}
)

var facts = []fact{
	{"failure", "1 host will fail", "", withCall(result.CallChange{Fate: result.CallFails, Host: "a", Call: result.Call{Host: "a"}})},
	{"unknown outcome", "the outcome of", "the outcome of", withCall(result.CallChange{Fate: result.CallUnjudged, Host: "c"})},
	{"unread source", "no build", "no build", withGap(result.Gap{Kind: result.Unread, Side: "head", Text: "no build"})},
	{"gap", "hostAliases", "hostAliases", withGap(effect.Unknown("pod-field", editedWorkload,
		effect.Problem("hostAliases changed.").Next("Test it.")))},
	{"download", "no chart", "no chart", withGap(effect.FailedDownload("chart", result.Source{}, effect.Problem("no chart."), true))},
	{"invalid document", "bad port", "a manifest could not be read: bad port", func(d *result.Diff) {
		d.Diagnostics = []result.Diagnostic{{Source: result.Source{File: "a.yaml"}, Side: "head", Text: "bad port"}}
	}},
	{"unknown effect", "unknown effect", "the effect of", func(d *result.Diff) {
		d.Summary.Unknown = 1
		d.Inputs = []result.Input{{ID: "i1", Kind: result.InputObject, Base: editedWorkload, Head: editedWorkload, Unknown: true}}
	}},
	{"saved report", "saved report", "requests were not analyzed", func(d *result.Diff) { d.NotJudged = "a saved report" }},
	{"no proxies", "no proxies", "the mesh has no proxies", func(d *result.Diff) { d.Summary.Proxies = 0 }},
	{"assumed growth", "workloads", "--fail-on ", func(d *result.Diff) {
		d.Summary.AssumedSidecars = 1
		d.Summary.AssumedChanged = 1
		assumed := grownGroup
		assumed.AssumedFor = "namespace shop"
		d.Groups = append(d.Groups, assumed)
	}},
	{"growth", "", "", func(d *result.Diff) {
		d.Summary.Changed = 1
		d.Groups = append(d.Groups, grownGroup)
	}},
}

func diffWith(chosen []fact) *result.Diff {
	d := &result.Diff{Summary: result.DiffSummary{Proxies: 1}, AcceptCommand: "ACCEPT-COMMAND"}
	for _, f := range chosen {
		f.add(d)
	}
	return d
}

func (f fact) causes(r result.DiffReason) bool {
	return f.text != "" && strings.Contains(r.Text, f.text)
}

func deciding(reasons []result.DiffReason) []result.DiffReason {
	return slices.DeleteFunc(slices.Clone(reasons), func(r result.DiffReason) bool { return !r.Decides })
}

// TestFormatsFollowTheReasons tries every combination of up to four facts with several sets of conditions.
func TestFormatsFollowTheReasons(t *testing.T) {
	for _, failOn := range []string{"", "lost", "any", "admitted", "never", "bytes>10%", "istiod>5%", "bytes>10% lost"} {
		var conditions []gate.Condition
		for name := range strings.FieldsSeq(failOn) {
			condition, err := gate.Parse(name)
			if err != nil {
				t.Fatal(err)
			}
			conditions = append(conditions, condition)
		}
		for bits := range 1 << len(facts) {
			var chosen []fact
			var names []string
			for i, f := range facts {
				if bits>>i&1 == 1 {
					chosen = append(chosen, f)
					names = append(names, f.name)
				}
			}
			if len(chosen) > 4 {
				continue
			}
			d := diffWith(chosen)
			gate.Diff(d, conditions)
			checkDecidingFacts(t, d, chosen, conditions)
			checkHeadline(t, d, chosen)
			checkAcceptOffer(t, d, conditions)
			checkAnnotations(t, d)
			if t.Failed() {
				t.Fatalf("--fail-on %q with %q is %s: %+v", failOn, names, d.Result, d.Reasons)
			}
		}
	}
}

func checkDecidingFacts(t *testing.T, d *result.Diff, chosen []fact, conditions []gate.Condition) {
	t.Helper()
	// An unknown outcome is also a difference, which can decide in its place.
	failsOnDifference := slices.ContainsFunc(deciding(d.Reasons), func(r result.DiffReason) bool {
		return r.Kind == result.ReasonDifference || r.Condition == "any"
	})
	kept := slices.DeleteFunc(slices.Clone(chosen), func(f fact) bool {
		if failsOnDifference && f.name == "unknown outcome" {
			return false
		}
		return slices.ContainsFunc(d.Reasons, f.causes) && !slices.ContainsFunc(deciding(d.Reasons), f.causes)
	})
	if got := gate.Decide(diffWith(kept), conditions).Result; got != d.Result {
		t.Errorf("without the reasons that decide nothing, the result is %s", got)
	}
}

func checkHeadline(t *testing.T, d *result.Diff, chosen []fact) {
	t.Helper()
	label, text, _ := strings.Cut(headline(t, d), ": ")
	startsHeadline := func(f fact) bool {
		return f.headline != "" && strings.HasPrefix(text, f.headline) && slices.ContainsFunc(deciding(d.Reasons), f.causes)
	}
	if d.Result == result.GateIncomplete && !slices.ContainsFunc(chosen, startsHeadline) {
		t.Errorf("the headline does not start with a deciding reason: %s", text)
	}
	if strings.Contains(text, ".yaml") {
		t.Errorf("the headline has a location: %s", text)
	}
	saved := *d
	saved.Reasons = nil
	// An earlier release stored only one obstacle for each condition.
	losesReason := reason.List(d.Reasons).Has(result.ReasonNeedsWorkloads) && len(deciding(d.Reasons)) > 1
	// A stored text is not split, so its headline also has the advice.
	got := strings.Replace(headline(t, &saved), ". "+strings.TrimSuffix(unseen.SupplyWorkloads, "."), "", 1)
	if !strings.HasPrefix(got, label) || !losesReason && got != headline(t, d) {
		t.Errorf("without the field, the headline is %q instead of %q", got, headline(t, d))
	}
}

func checkAcceptOffer(t *testing.T, d *result.Diff, conditions []gate.Condition) {
	t.Helper()
	var out strings.Builder
	if err := report.DiffMarkdown(&out, d); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), d.AcceptCommand) {
		return
	}
	accepted := d.Unaccepted() // a copy
	for _, r := range deciding(d.Reasons) {
		if reason.LacksProxies(r.Code) { // verdict adds this gap
			accepted.Gaps = append(accepted.Gaps, effect.Unknown(r.Code, result.Ref{}, effect.Message{}))
		}
	}
	file := &accept.File{Reason: "Intended"}
	file.Cover(accepted, gate.Blocks(conditions), strings.Clone)
	accept.Apply(accepted, []*accept.File{file}, strings.Clone)
	remaining := gate.Decide(accepted, conditions).Reasons
	if !slices.ContainsFunc(deciding(d.Reasons), func(r result.DiffReason) bool { return !slices.Contains(remaining, r) }) {
		t.Error("the offered --accept removes no deciding reason")
	}
}

func checkAnnotations(t *testing.T, d *result.Diff) {
	t.Helper()
	var out strings.Builder
	if err := report.DiffGitHub(&out, d, nil); err != nil {
		t.Fatal(err)
	}
	isUndecided := func(g result.Gate) bool { return g.Result == result.GateIncomplete }
	want := d.Result == result.GateIncomplete || slices.ContainsFunc(d.Gates, isUndecided)
	if strings.Contains(out.String(), "the analysis is incomplete") != want {
		t.Errorf("undecided is %t, but the annotations are:\n%s", want, out.String())
	}
}

func TestEnvironmentsKeepTheirOwnCause(t *testing.T) {
	inEnvironment := func(name string) *result.Diff {
		object := editedWorkload
		object.Source.File = name + ".yaml"
		d := diffWith([]fact{{add: withGap(effect.Unknown("pod-field", object,
			effect.Problem("hostAliases changed.").Next("Test it.")))}})
		d.Environment = name
		gate.Diff(d, nil)
		return d
	}
	d := inEnvironment("prod")
	d.OtherEnvironments = []*result.Diff{inEnvironment("staging")}
	for format, write := range map[string]func(*strings.Builder) error{
		"text":     func(out *strings.Builder) error { return report.Diff(out, d, report.DiffOptions{}) },
		"Markdown": func(out *strings.Builder) error { return report.DiffMarkdown(out, d) },
		"HTML":     func(out *strings.Builder) error { return report.DiffHTML(out, d, "") },
	} {
		var out strings.Builder
		err := write(&out)
		if want := "Deployment shop/web (prod.yaml:3, staging.yaml:3)"; err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%s lacks %q (%v)", format, want, err)
		}
	}
}
