package report

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"strings"

	"github.com/jstemmer/go-junit-report/v2/junit"
	"github.com/owenrumney/go-sarif/v3/pkg/report/v210/sarif"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/project"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// lintLevels are the severities in SARIF, and in GitHub's annotations.
var lintLevels = map[result.Severity]struct{ sarif, github string }{
	result.SeverityError: {"error", "error"}, result.SeverityWarning: {"warning", "warning"}, result.SeverityInfo: {"note", "notice"},
}

// findingLines returns the text of a finding without its file and line.
func findingLines(f *result.Finding) []string {
	headline := strings.TrimSpace(refName(f.Object)+" "+f.Field) + ": " + f.Message
	return append([]string{Clean(headline)}, noteLines(findingNotes(f))...)
}

// LintSARIF writes a SARIF 2.1.0 log. A finding's fingerprint is of its rule, object and
// field, so that it is the same one when lines move. Code scanning takes no result
// without a place: findings on objects that stand in no file are notifications.
func LintSARIF(out io.Writer, l *result.Lint, version string, places Places) error {
	run := sarif.NewRunWithInformationURI("mesh-audit", project.URL())
	run.Tool.Driver.WithVersion(version)
	lintRules(run, l.Rules)
	unread := unreadOf(l.Diagnostics, l.Gaps)
	invocation := sarif.NewInvocation().WithExecutionSuccessful(len(unread) == 0)
	noteSimulated(invocation, l.Simulated)
	for i := range unread {
		invocation.AddToolExecutionNotification(sarif.NewNotification().WithLevel("error").WithMessage(sarif.NewTextMessage(Clean(unread[i].line()))))
	}
	for _, gap := range nonBlocking(l.Gaps) {
		invocation.AddToolExecutionNotification(sarif.NewNotification().WithLevel("note").WithMessage(sarif.NewTextMessage(Clean(GapText(gap)))))
	}
	lintResults(run, invocation, l.Findings, places)
	return writeSARIF(out, run, invocation)
}

func lintRules(run *sarif.Run, rules []result.LintRule) {
	for _, r := range rules {
		run.AddRule(r.ID).WithName(r.Name).WithShortDescription(sarif.NewMultiformatMessageString().WithText(r.Title)).
			WithFullDescription(sarif.NewMultiformatMessageString().WithText(r.About)).
			WithHelp(sarif.NewMultiformatMessageString().WithText(r.About).WithMarkdown(r.About)).
			WithHelpURI(project.URL() + "/blob/main/docs/lint-rules.md#" + r.Name)
	}
}

func lintResults(run *sarif.Run, invocation *sarif.Invocation, list []result.Finding, places Places) {
	for i := range list {
		f := &list[i]
		level := lintLevels[f.Severity].sarif
		message := sarif.NewTextMessage(strings.Join(findingLines(f), "\n"))
		at := places.of(f.Object.Source, false)
		if at.File == "" || len(run.Results) == mostResults {
			invocation.AddToolExecutionNotification(sarif.NewNotification().WithLevel(level).WithMessage(message))
			continue
		}
		name := result.InCluster(f.Object.Name, f.Object.Cluster)
		sum := sha256.Sum256([]byte(f.Rule + "\x00" + f.Object.Kind + "\x00" + f.Object.Namespace + "\x00" + name + "\x00" + f.Field))
		run.CreateResultForRule(f.Rule).WithLevel(level).WithMessage(message).
			WithPartialFingerprints(map[string]string{"meshAudit/v1": hex.EncodeToString(sum[:16])}).
			AddLocation(located(at))
	}
}

// LintGitHub writes a workflow command for each finding: GitHub shows the first ten of
// each level at their lines, and the last notice counts the others.
func LintGitHub(out io.Writer, l *result.Lint, places Places) error {
	w := newAnnotations(out, l.Simulated)
	for _, u := range unreadOf(l.Diagnostics, l.Gaps) {
		w.add("error", places.of(u.source, false), unreadName, u.text)
	}
	w.lint(l.Findings, places)
	w.limitations(l.Gaps, places)
	return w.close()
}

func (a *annotations) limitations(gaps []result.Gap, places Places) {
	for _, gap := range nonBlocking(gaps) {
		a.add("notice", places.of(gap.Object.Source, false), "mesh-audit: not analyzed", GapText(gap))
	}
}

func (a *annotations) lint(list []result.Finding, places Places) {
	for i := range list {
		f := &list[i]
		a.add(lintLevels[f.Severity].github, places.of(f.Object.Source, false), f.Rule+" "+f.Name, findingLines(f)...)
	}
}

// LintJUnit writes a test case for each rule: it fails with each of its findings.
func LintJUnit(out io.Writer, l *result.Lint) error {
	suite := newSuite("mesh-audit lint", l.Simulated)
	for _, r := range l.Rules {
		name, found := r.ID+" "+r.Name, false
		for i := range l.Findings {
			if f := &l.Findings[i]; f.Rule == r.ID {
				found = true
				suite.AddTestcase(junit.Testcase{Name: name + ": " + Clean(refName(f.Object)), Classname: "mesh-audit.lint", Failure: &junit.Result{
					Type: string(f.Severity), Message: Clean(f.Message), Data: refSource(f.Object) + strings.Join(findingLines(f), "\n"),
				}})
			}
		}
		if !found {
			suite.AddTestcase(junit.Testcase{Name: name, Classname: "mesh-audit.lint"})
		}
	}
	addInputCases(&suite, "mesh-audit.lint", l.Diagnostics, l.Gaps)
	suites := junit.Testsuites{Name: "mesh-audit"}
	suites.AddSuite(suite)
	return suites.WriteXML(out)
}

// addInputCases adds an error for each reason why a check is incomplete, and a skipped case for each other failed download.
func addInputCases(suite *junit.Testsuite, class string, diagnostics []result.Diagnostic, gaps []result.Gap) {
	for _, u := range unreadOf(diagnostics, gaps) {
		problem := &junit.Result{Message: Clean(u.text), Data: Clean(u.line())}
		suite.AddTestcase(junit.Testcase{Name: "input: " + Clean(u.line()), Classname: class, Time: "0", Error: problem})
	}
	for _, gap := range failedDownloads(nonBlocking(gaps)) {
		reason := &junit.Result{Message: Clean(gap.Text)}
		suite.AddTestcase(junit.Testcase{Name: "input: " + Clean(refText(gap.Object)), Classname: class, Time: "0", Skipped: reason})
	}
}

// refSource is the line of an object's place; empty: it is in no file.
func refSource(r result.Ref) string {
	if r.Source.File == "" {
		return ""
	}
	return Clean(r.Source.String()) + "\n"
}

// LintMarkdown writes a comment for a pull request, never longer than GitHub takes.
func LintMarkdown(out io.Writer, l *result.Lint) error {
	var text strings.Builder
	text.WriteString("### mesh-audit lint\n\n" + simulatedParagraph(l.Simulated) + plain(lintSummary(l)) + "\n\n")
	if l.LimitedRulesCommand != "" {
		text.WriteString(plain(runSkippedChecks+" "+l.LimitedRulesCommand) + "\n\n")
	}
	for _, u := range unreadOf(l.Diagnostics, l.Gaps) {
		if entry := "- **incomplete** " + plain(u.line()) + "\n"; text.Len()+len(entry) < markdownLimit/2 {
			text.WriteString(entry)
		}
	}
	for _, gap := range nonBlocking(l.Gaps) {
		if entry := "- " + plain(GapText(gap)) + "\n"; text.Len()+len(entry) < markdownLimit/2 {
			text.WriteString(entry)
		}
	}
	dropped := 0
	for i := range l.Findings {
		entry := findingEntry(&l.Findings[i], findingNotes(&l.Findings[i]))
		if text.Len()+len(entry) > markdownLimit-markdownTail {
			dropped++
			continue
		}
		text.WriteString(entry)
	}
	if dropped > 0 {
		fmt.Fprintf(&text, "\n%d more findings did not fit here. Run `kubectl mesh-audit lint` to see them.\n", dropped)
	}
	_, err := io.WriteString(out, text.String())
	return err
}

// findingEntry renders a finding as a Markdown list item.
func findingEntry(f *result.Finding, notes []textui.Note) string {
	where := code(strings.TrimSpace(refText(f.Object) + " " + f.Field))
	return fmt.Sprintf("- **%s %s** %s\n  - in: %s\n%s", f.Severity, f.Rule, plain(f.Message), where, noteList(notes))
}
