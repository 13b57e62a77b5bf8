package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// omit names a part in the report's last paragraph.
func (w *diffWriter) omit(part string) {
	if part != "" && !slices.Contains(w.omitted, part) {
		w.omitted = append(w.omitted, part)
	}
}

func (w *diffWriter) omitCount(n int, singular, plural string) {
	if n > 0 {
		w.omit(count(n, singular, plural))
	}
}

func (w *diffWriter) limitations() {
	if w.view.layout.limitations == full {
		printGaps(w.Printer, nonBlocking(w.view.Gaps), true)
		return
	}
	shown, others := w.view.shownLimitations()
	printGaps(w.Printer, shown, false)
	if w.view.layout.generalGaps == hidden {
		w.omit(omittedText(w.view.countedGaps(others), w.view.Warnings))
		return
	}
	w.omit(omittedText(nil, w.view.Warnings))
	w.omit(gapCounts(others))
}

// countedGaps selects, among the limitations that a report does not list, those that it counts.
func (v *diffView) countedGaps(others []result.Gap) []result.Gap {
	if v.layout.generalGaps != hidden {
		return others
	}
	return slices.DeleteFunc(others, func(g result.Gap) bool { return !isUnanalyzedInput(g) && !effect.IsFailedDownload(g) })
}

// shownLimitations splits the limitations of a condensed text report.
func (v *diffView) shownLimitations() (shown, others []result.Gap) {
	shown, others = v.concerns()
	if v.layout.limitations == folded {
		return nil, append(others, shown...)
	}
	return shown, others
}

func (w *diffWriter) footer() {
	if len(w.omitted) > 0 {
		w.Blank()
		w.Headline(textui.Bold, "Not shown (use --all to list):", strings.Join(w.omitted, "; ")+".")
	}
}
