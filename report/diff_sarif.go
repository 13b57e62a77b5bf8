package report

import (
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/owenrumney/go-sarif/v3/pkg/report/v210/sarif"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/project"
)

// sarifRules are the kinds of changes as SARIF rules.
var sarifRules = map[result.ChangeKind]struct{ id, level, text string }{
	unreadInput:                      {"mesh-diff/unread", "error", "The analysis is incomplete"},
	notAnalyzed:                      {"mesh-diff/not-analyzed", "warning", "A limitation that does not affect the result"},
	reviewWarning:                    {"mesh-diff/warning", "warning", "A change requires manual review"},
	nothing:                          {"mesh-diff/nothing-compared", "warning", "The mesh has no proxies before or after the change"},
	unknownEffect:                    {"mesh-diff/unknown", "warning", "The effect of a changed resource is unknown"},
	bareWorkload:                     {"mesh-diff/without-proxy", "warning", "A workload keeps running without a proxy"},
	callKind(result.CallFails):       {"mesh-diff/calls-fail", "error", "Requests that used to succeed now fail"},
	callKind(result.CallUnreachable): {"mesh-diff/unreachable", "warning", "A route or dependency that the change declares does not work"},
	callKind(result.CallUnjudged):    {"mesh-diff/calls-not-judged", "warning", "Request outcomes depend on features that are not modeled"},
	callKind(result.CallPassedOn):    {"mesh-diff/calls-unmanaged", "note", "Requests bypass mesh routing, policies and mTLS"},
	callKind(result.CallUncalled):    {"mesh-diff/calls-uncalled", "note", "Requests would fail, but no client is known to send them"},
	callKind(result.CallElsewhere):   {"mesh-diff/calls-elsewhere", "note", "Requests are routed to different destinations"},
	callKind(result.CallWorks):       {"mesh-diff/calls-work", "note", "Requests that used to fail now succeed"},
	result.Lost:                      {"mesh-diff/lost", "note", "Proxy configuration is removed"},
	result.Gained:                    {"mesh-diff/gained", "note", "Proxy configuration is added"},
	result.Moved:                     {"mesh-diff/moved", "note", "Proxy configuration moves to an xDS resource with a different name"},
	result.Changed:                   {"mesh-diff/changed", "note", "Proxy configuration is modified"},
	result.ResizedOnly:               {"mesh-diff/resized", "note", "Only the size of an xDS resource changes"},
	goneProxies:                      {"mesh-diff/gone", "note", "A workload and its proxies are removed"},
	fewerProxies:                     {"mesh-diff/fewer", "note", "A workload has fewer proxies"},
	acceptedResult:                   {"mesh-diff/accepted", "note", "An intended change is accepted"},
	verifiedRepair:                   {"mesh-diff/repair", "note", "The check passes with this edit"},
	assumedRoute:                     {"mesh-diff/calls-assumed", "note", "Requests are routed to a Service that the input lacks"},
	newProxies:                       {"mesh-diff/new", "note", "Proxies are added"},
}

// mostResults is how many results GitHub's code scanning keeps of a run; it
// refuses one with more than 25,000 (docs.github.com, "SARIF support for code
// scanning").
const mostResults = 5000

// DiffSARIF writes a SARIF 2.1.0 log with one result for each changed object
// that stands in a file and each kind of change, and with what lint finds. Code scanning takes no result
// without a place: what else changed is in notifications, and so is how many
// results, the last of the report, are left out because GitHub keeps no more.
func DiffSARIF(out io.Writer, d *result.Diff, version string, places Places) error {
	run := sarif.NewRunWithInformationURI("mesh-audit", project.URL())
	run.Tool.Driver.WithVersion(version)
	for _, kind := range slices.Concat([]result.ChangeKind{unreadInput, reviewWarning, nothing, unknownEffect, bareWorkload},
		callKinds(), result.ChangeKinds, []result.ChangeKind{goneProxies, fewerProxies, newProxies, acceptedResult, notAnalyzed},
		[]result.ChangeKind{verifiedRepair, assumedRoute}) {
		rule := sarifRules[kind]
		run.AddRule(rule.id).WithDescription(rule.text)
	}
	complete := true
	for _, e := range environmentsOf(d) {
		lintRules(run, e.Findings.Rules)
		complete = complete && len(unreadOf(e.Diagnostics, e.Gaps)) == 0
	}
	invocation := sarif.NewInvocation().WithExecutionSuccessful(complete)
	noteSimulated(invocation, d.Simulated)
	results, lint := annotationsOf(d, places)
	lintResults(run, invocation, lint, places)
	left := 0
	for _, f := range results {
		if f.source.File != "" && len(run.Results) == mostResults {
			left++
			continue
		}
		rule := sarifRules[f.kind]
		lines := make([]string, len(f.lines))
		for i, line := range f.lines {
			lines[i] = Clean(line)
		}
		message := sarif.NewTextMessage(Clean(f.title) + "\n" + strings.Join(lines, "\n"))
		if f.source.File == "" {
			invocation.AddToolExecutionNotification(sarif.NewNotification().WithLevel(rule.level).WithMessage(message))
			continue
		}
		run.CreateResultForRule(rule.id).WithLevel(rule.level).WithMessage(message).
			AddLocation(located(f.source))
	}
	if left > 0 {
		invocation.AddToolExecutionNotification(sarif.NewNotification().WithLevel("warning").WithMessage(sarif.NewTextMessage(
			fmt.Sprintf("%d more results are omitted: GitHub code scanning keeps only %d results per run. Use -o json to see all.",
				left, mostResults))))
	}
	return writeSARIF(out, run, invocation)
}

// writeSARIF writes a log of one run.
func writeSARIF(out io.Writer, run *sarif.Run, invocation *sarif.Invocation) error {
	run.AddInvocation(invocation)
	log := sarif.NewReport()
	log.AddRun(run)
	if err := log.PrettyWrite(out); err != nil {
		return err
	}
	_, err := io.WriteString(out, "\n")
	return err
}

func callKinds() (out []result.ChangeKind) {
	for _, fate := range result.CallFates {
		out = append(out, callKind(fate))
	}
	return out
}

// located is a place in a file.
func located(at result.Source) *sarif.Location {
	place := sarif.NewPhysicalLocation().WithArtifactLocation(sarif.NewSimpleArtifactLocation(reference(at.File)))
	if at.Line > 0 {
		place.WithRegion(sarif.NewSimpleRegion(at.Line, at.Line))
	}
	return sarif.NewLocationWithPhysicalLocation(place)
}

// reference is a file's path as a relative URI.
func reference(file string) string { return (&url.URL{Path: filepath.ToSlash(file)}).String() }
