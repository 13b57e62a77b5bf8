package gate

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// InvalidDocuments converts the blocking diagnostics to gaps, for a report that has no diagnostics of its own.
func InvalidDocuments(diagnostics []result.Diagnostic) (gaps []result.Gap) {
	for i := range diagnostics {
		if d := &diagnostics[i]; d.Blocking() {
			gaps = append(gaps, gapFor(d, result.Unread))
		}
	}
	return gaps
}

var trafficAPI = regexp.MustCompile(`apiVersion\W+(\w+\.istio\.io|(gateway\.)?networking\.k8s\.io)/`)

// Limits returns everything that keeps a check of requests from passing, as gaps. That includes the unrendered templates
// of routes and policies, because without them a request can appear to work although it does not.
// It also returns the failed downloads, which every report lists.
func Limits(diagnostics, templates []result.Diagnostic, other ...[]result.Gap) []result.Gap {
	gaps := append(InvalidDocuments(diagnostics), slices.Concat(other...)...)
	for i := range templates {
		gap := gapFor(&templates[i], result.Unmodelled)
		if trafficAPI.MatchString(templates[i].Document) {
			gap.Blocks = result.BlocksRequests
		}
		gaps = append(gaps, gap)
	}
	return slices.DeleteFunc(gaps, func(g result.Gap) bool { return !g.Blocking() && !effect.IsFailedDownload(g) })
}

// NoteTemplates lists unrendered templates in a lint report. A route or policy that might be deployed makes it incomplete.
func NoteTemplates(l *result.Lint, templates []result.Diagnostic) {
	for i := range templates {
		gap := gapFor(&templates[i], result.Unmodelled)
		if trafficAPI.MatchString(templates[i].Document) && !templates[i].Undeployed {
			gap.Blocks = result.BlocksAll
		}
		l.Gaps = append(l.Gaps, gap)
	}
}

func gapFor(d *result.Diagnostic, kind result.GapKind) result.Gap {
	object := d.Object
	object.Kind, object.Source = cmp.Or(object.Kind, "File"), d.Source
	return result.Gap{Kind: kind, Object: object, Text: d.Text}
}
