package verdict

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// requestRisks describe the changed requests with which a check can pass. The first one that matches applies.
var requestRisks = []struct {
	subject, predicate string
	matches            func(*result.CallChange) bool
	code               result.WarningCode // set if the risk is in the headline, as it would be in the report of the trial
}{
	{"access to", "is opened", (*result.CallChange).Admitted, result.WarnInTrial},
	{"requests to", "will become passthrough traffic", hasFate(result.CallPassedOn), result.WarnInTrial},
	{"requests to", "will go to a different service", (*result.CallChange).Rerouted, result.WarnInTrial},
	{"requests to", "can fail", hasFate(result.CallFails, result.CallUncalled, result.CallUnreachable), ""},
	{"requests to", "have an unknown outcome", hasFate(result.CallUnjudged), ""},
	{"requests to", "start to work", hasFate(result.CallWorks), ""},
}

func hasFate(fates ...result.CallFate) func(*result.CallChange) bool {
	return func(c *result.CallChange) bool { return slices.Contains(fates, c.Fate) }
}

// trialRisks collects the warnings of passing trials, whose reports are not shown. It states each risk once, and omits those
// that the shown report has.
type trialRisks struct {
	stated   sets.Set[string]
	warnings []result.Warning
}

func newTrialRisks(shown *result.Diff) *trialRisks {
	r := &trialRisks{stated: sets.New[string]()}
	r.unstated(shown, true)
	return r
}

// add records the risks in the report of a trial. namespace is the one that the command selects.
func (r *trialRisks) add(t render.Trial, namespace string, d *result.Diff) {
	addsWholeParts := t.Assumes == render.WithoutAdopted || t.IsNewEnvironment()
	for _, w := range r.unstated(d, !addsWholeParts) {
		w.Text = trialCondition(t, namespace) + w.Text
		if slices.Contains(t.Files, w.Source.File) { // the text names it
			w.Source = result.Source{}
		}
		r.warnings = append(r.warnings, w)
	}
}

// unstated returns the risks of a report that no earlier one had. Each text continues a trialCondition.
func (r *trialRisks) unstated(d *result.Diff, countsNewRequests bool) (warnings []result.Warning) {
	isNew := func(risk string) bool {
		wasStated := r.stated.Has(risk)
		r.stated.Insert(risk)
		return !wasStated
	}
	warn := func(source result.Source, text string) {
		warnings = append(warnings, result.Warning{Source: source, Text: strings.TrimSuffix(text, ".") + "."})
	}
	covered := map[*result.CallChange]bool{}
	for _, risk := range requestRisks {
		var source result.Source
		hosts := gate.Hosts(d, func(c *result.CallChange) bool {
			isOnlyNew := c.Fate == result.CallWorks && !c.Admitted()
			if covered[c] || !risk.matches(c) || c.Accepted != nil || isOnlyNew && !countsNewRequests {
				return false
			}
			covered[c] = true
			source = cmp.Or(source, sourceOfCause(d, c))
			return true
		})
		names := slices.DeleteFunc(sets.List(hosts), func(host string) bool { return !isNew(risk.predicate + host) })
		for i := range names {
			names[i], _, _ = strings.Cut(names[i], ".svc.")
		}
		if len(names) > 0 {
			warn(source, ", "+risk.subject+" "+someFiles(names)+" "+risk.predicate)
			warnings[len(warnings)-1].Code = risk.code
		}
	}
	for _, w := range d.Warnings {
		if !w.Unchanged && !w.Redundant && isNew(w.Text) {
			warn(w.Source, ": "+w.Text)
		}
	}
	for _, g := range d.Gaps {
		problem := g.Object.Kind + " " + g.Object.Name + ", " + effect.MessageOf(g).Problem
		if g.Blocks == result.BlocksAccess && g.Accepted == nil && isNew(problem) {
			warn(g.Object.Source, ", for "+problem)
		}
	}
	if n := d.Unaccepted().Summary.WithoutProxy; n > 0 && isNew("without a proxy") {
		warn(result.Source{}, ", "+textui.Count(n, "workload", "workloads")+" will run without a proxy")
	}
	return warnings
}

func sourceOfCause(d *result.Diff, c *result.CallChange) result.Source {
	for i := range d.Inputs {
		if slices.Contains(c.Causes, d.Inputs[i].ID) {
			return d.Inputs[i].Ref().Source
		}
	}
	return result.Source{}
}

// trialCondition states the assumption of a trial, to introduce a sentence.
func trialCondition(t render.Trial, namespace string) string {
	files := strings.Join(t.Files, " and ")
	switch t.Assumes {
	case render.SameInput:
		return "Outside namespace " + namespace
	case render.WithValues:
		return "With the Helm values in " + files
	case render.WithoutAdopted:
		if len(t.Files) > 1 {
			return "If " + files + " are new to the cluster"
		}
		return "If " + files + " is new to the cluster"
	case render.WithGatewayPods:
		return "If another repository installs the gateway for " + files
	default:
		return "Without " + files
	}
}

// addRisksOfNewValues warns of what happens with the new values files that pass.
func addRisksOfNewValues(d *result.Diff, passed []triedValues) {
	if len(passed) == 0 {
		return
	}
	risks := newTrialRisks(d)
	for _, values := range passed {
		risks.add(values.trial, "", values.report)
	}
	d.Warnings = append(d.Warnings, risks.warnings...)
}
