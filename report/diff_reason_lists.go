package report

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/report/htmlreport"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
	"github.com/mesh-audit/mesh-audit/internal/shared/reason"
)

const notAnalyzedHeading = "Not analyzed"

// notAnalyzed is the kind of annotation for an unknown that decides nothing.
const notAnalyzed result.ChangeKind = "not analyzed"

// obstacles returns the unknowns that leave the check, or one of its conditions, undecided.
func (v *diffView) obstacles() []result.Gap {
	return mapped(v.reasonsWith(func(r result.DiffReason) bool { return reason.IsUnknown(r) && r.Decides }), asGap)
}

// limitations returns the unknowns that decide nothing. The headline says all about a mesh without proxies.
func (v *diffView) limitations() []result.Gap {
	return mapped(v.reasonsWith(func(r result.DiffReason) bool {
		return reason.IsUnknown(r) && !r.Decides && r.Kind != result.ReasonNoProxies
	}), asGap)
}

// unstatedObstacles omits a single obstacle that the headline, the cause and the next step give in full.
func (v *diffView) unstatedObstacles() []result.Gap {
	obstacles := v.obstacles()
	if len(obstacles) == 1 && v.Result == result.GateIncomplete && hasMessage(v.firstReason()) {
		if problem := effect.MessageOf(obstacles[0]).Problem; ends(problem) == problem {
			return nil
		}
	}
	return obstacles
}

func (w *diffWriter) reasonLists() {
	obstacles := w.view.unstatedObstacles()
	if w.o.All {
		obstacles = w.view.obstacles()
	}
	printUnread(w.Printer, unreadHeading, nil, obstacles, w.o.All)
	printUnread(w.Printer, notAnalyzedHeading, nil, w.view.limitations(), w.o.All)
}

func (m *markdown) reasonLists() {
	m.unread(unreadHeading, nil, m.view.unstatedObstacles())
	m.unread(notAnalyzedHeading, nil, m.view.limitations())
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
