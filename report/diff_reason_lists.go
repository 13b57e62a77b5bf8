package report

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

const notAnalyzedHeading = "Not analyzed"

// notAnalyzed is the kind of annotation for an unknown that decides nothing.
const notAnalyzed result.ChangeKind = "not analyzed"

// isObstacle selects the unknowns that leave the check, or one of its conditions, undecided.
func isObstacle(r result.DiffReason) bool { return reason.IsUnknown(r) && r.Decides }

// isLimitation selects the unknowns that decide nothing. The headline says all about a mesh without proxies.
func isLimitation(r result.DiffReason) bool {
	return reason.IsUnknown(r) && !r.Decides && r.Kind != result.ReasonNoProxies
}

func (v *diffView) obstacles() []result.Gap   { return mapped(v.reasonsWith(isObstacle), asGap) }
func (v *diffView) limitations() []result.Gap { return mapped(v.reasonsWith(isLimitation), asGap) }

// leadsWithRequests reports whether the changed requests precede the unknowns, because the unknowns do not decide the result.
func (v *diffView) leadsWithRequests() bool { return v.Result != result.GateIncomplete }

func (w *diffWriter) unknowns() {
	printUnread(w.Printer, unreadHeading, nil, w.view.obstacles(), true)
	printUnread(w.Printer, notAnalyzedHeading, nil, w.view.limitations(), true)
	w.inputs(unknownTitle, w.view.unknown())
}

// reasonSections also returns the section for the diagnostics and gaps that are not reasons.
func (v *diffView) reasonSections() (lists []htmlreport.Section, other htmlreport.Section) {
	obstacles, _ := htmlreport.Limitations(nil, v.obstacles())
	limitations, _ := htmlreport.TitledLimitations(notAnalyzedHeading, nil, v.limitations())
	_, other = htmlreport.Limitations(v.Diagnostics, v.Gaps)
	return []htmlreport.Section{obstacles, limitations}, other
}

// reasons annotates an unknown as an error if it decides, and otherwise as a warning.
func (f *findings) reasons() {
	add := func(kind result.ChangeKind, title string, gaps []result.Gap) {
		for _, u := range unreadOf(nil, gaps) {
			f.list = append(f.list, diffFinding{kind: kind, source: f.places.of(u.source, false), lines: []string{u.text}, title: title})
		}
	}
	add(unreadInput, unreadName, f.view.obstacles())
	// Each resource with an unknown effect and each request with an unknown outcome already has a warning.
	lacksWarning := func(r result.DiffReason) bool { return hasMessage(r) || r.Code == reason.NotTracedCode }
	add(notAnalyzed, "mesh-audit: not analyzed", mapped(slices.DeleteFunc(f.view.reasonsWith(lacksWarning), isDeciding), asGap))
	if f.view.reasons.Has(result.ReasonNoProxies) {
		f.list = append(f.list, diffFinding{kind: nothing, title: "mesh-audit", lines: []string{"NOTHING COMPARED: " + nothingCompared}})
	}
}
