package report

import (
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
)

// Lint writes the findings, most severe first, and a closing count.
func Lint(out io.Writer, l *result.Lint, o ScopeOptions) error {
	p := textui.New(out, o.Width, o.Color)
	l = new(*l)
	l.Findings = mergeRevisions(l.Findings)
	printFindings(p, l.Findings, o.All)
	unjudged := l.Unjudged
	if !o.All && slices.ContainsFunc(l.Gaps, func(g result.Gap) bool { return g.Code == livecluster.Forbidden }) {
		// The missing permissions explain the rules that were skipped.
		unjudged = slices.DeleteFunc(slices.Clone(unjudged), func(u result.Unjudged) bool { return u.Object.IsZero() })
	}
	if len(unjudged) > 0 {
		section := p.Section("Inconclusive checks (they depend on resources outside the input)")
		printFirst(section, unjudged, o.All, mostUnjudged, func(u result.Unjudged) {
			section.Text(strings.TrimPrefix(strings.TrimSpace(u.Rule+" "+refText(u.Object))+": "+u.Text, ": "))
		})
	}
	printIncomplete(p, l.Diagnostics, l.Gaps, o.All)
	printGaps(p, nonBlocking(l.Gaps), o.All)
	p.Blank()
	p.Paragraph(lintSummaryAfter(l, o.Announced))
	if l.LimitedRulesCommand != "" {
		p.Paragraph(runSkippedChecks)
		p.Code("  " + l.LimitedRulesCommand)
	}
	return p.Err()
}

const runSkippedChecks = "To run the skipped checks, which can take minutes:"

// printFindings writes the first findings of each rule, and then names the resources of the others.
func printFindings(p *textui.Printer, findings []result.Finding, all bool) {
	byRule := map[string][]result.Ref{}
	for i := range findings {
		byRule[findings[i].Rule] = append(byRule[findings[i].Rule], findings[i].Object)
	}
	shown, most := map[string]int{}, limit(all, textui.FindingsPerRule)
	for i := range findings {
		f := &findings[i]
		if shown[f.Rule] == most {
			continue
		}
		printFinding(p, f)
		shown[f.Rule]++
		if rest := byRule[f.Rule][shown[f.Rule]:]; shown[f.Rule] == most && len(rest) > 0 {
			p.Blank()
			p.Text("... and " + count(len(rest), "more finding", "more findings") + " of " + f.Rule + " (use --all to list): " +
				listText(slices.Compact(mapped(rest, refName)), textui.FindingsPerRule))
		}
	}
}

// mostUnjudged is of how many things that are not judged the text tells.
const mostUnjudged = 5

// lintSummary adds the findings up.
func lintSummary(l *result.Lint) string { return lintSummaryAfter(l, false) }

// lintSummaryAfter omits the label INCOMPLETE if it was announced earlier.
func lintSummaryAfter(l *result.Lint, announced bool) string {
	if len(l.Findings) == 0 {
		return lintCounts(l, announced)
	}
	return lintCounts(l, announced) + " For details, run: kubectl mesh-audit lint " + l.Findings[0].Rule
}

func lintCounts(l *result.Lint, announced bool) string {
	var parts []string
	for _, severity := range result.Severities {
		n := 0
		for i := range l.Findings {
			if l.Findings[i].Severity == severity {
				n++
			}
		}
		if n > 0 {
			noun := string(severity)
			if severity == result.SeverityInfo {
				noun = "informational finding"
			}
			parts = append(parts, count(n, noun, noun+"s"))
		}
	}
	var sentences []string
	incomplete := len(unreadOf(l.Diagnostics, l.Gaps)) > 0
	if incomplete && announced {
		sentences = append(sentences, upperFirst(incompleteText)+".")
	} else if incomplete {
		sentences = append(sentences, "INCOMPLETE: "+incompleteText+".")
	}
	if i := slices.IndexFunc(l.Diagnostics, func(d result.Diagnostic) bool { return d.Blocking() && d.Accepted == nil }); i >= 0 {
		sentences = append(sentences, documentAction(&l.Diagnostics[i]))
	}
	switch {
	case len(parts) > 0:
		sentences = append(sentences, "Found "+strings.Join(parts, ", ")+".")
	case incomplete:
	case l.Known > 0:
		sentences = append(sentences, "No new findings.")
	default:
		sentences = append(sentences, "No findings.")
	}
	add := func(n int, one, many, rest string) {
		if n > 0 {
			sentences = append(sentences, count(n, one, many)+" "+rest)
		}
	}
	add(l.Silenced, "finding", "findings", "suppressed by annotation.")
	add(l.Known, "finding", "findings", "already in the baseline.")
	add(l.Filtered, "finding", "findings", "hidden by filters.")
	add(l.NotJudged, "check was", "checks were", "inconclusive.")
	if len(l.LimitedRules) > 0 {
		sentences = append(sentences, strings.Join(l.LimitedRules, ", ")+" skipped some checks because the mesh is too large.")
	}
	add(l.Untried, "finding", "findings", "may have fixes that are not shown. "+
		"lint suggests only fixes that it has tested, and it reached its limit on tests for this run.")
	if l.FixCostsSkipped {
		sentences = append(sentences, "On a mesh of this size, lint does not check whether a fix breaks other requests. "+
			"Check your edit with diff.")
	}
	return strings.Join(sentences, " ")
}
