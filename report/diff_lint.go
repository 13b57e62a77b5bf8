package report

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

const (
	newFindings   = "New lint findings"
	fixedFindings = "Fixed lint findings"
	knownFindings = "Existing lint findings in the changed files"
)

// findings tells what lint finds in one of the meshes only.
func (w *diffWriter) findings() {
	f := &w.view.Findings
	w.findingList(newFindings, f.New)
	if w.short && len(f.Fixed) > 0 {
		w.summary = append(w.summary, fmt.Sprintf("%s: %d", fixedFindings, len(f.Fixed)))
	} else {
		w.findingList(fixedFindings, f.Fixed)
	}
	if len(f.Known) > 0 {
		w.Blank()
		w.Text(fmt.Sprintf("%s: %d (run kubectl mesh-audit lint to list them)", knownFindings, len(f.Known)))
	}
}

func (w *diffWriter) findingList(heading string, list []result.Finding) {
	if len(list) > 0 {
		p := w.Section(heading)
		printFirst(p, list, w.o.All, diffLines, func(f result.Finding) { printFinding(p, &f) })
	}
}

// findings tells what lint finds; what is new is not folded.
func (m *markdown) findings() {
	entries := func(list []result.Finding) (out []string) {
		for i := range list {
			out = append(out, findingEntry(&list[i], m.newNotes(findingNotes(&list[i]))))
		}
		return out
	}
	brief := func(f result.Finding) string {
		return fmt.Sprintf("- **%s %s** %s, in %s\n", f.Severity, f.Rule, plain(f.Message), code(refText(f.Object)))
	}
	f := &m.view.Findings
	if len(f.New) > 0 {
		m.show(newFindings, entries(f.New))
	}
	m.unfold(fmt.Sprintf("%s: %d", fixedFindings, len(f.Fixed)), mapped(f.Fixed, brief))
	m.unfold(fmt.Sprintf("%s: %d", knownFindings, len(f.Known)), mapped(f.Known, brief))
}

// lintFindings are those to be shown at the changed lines: the new ones, and as notes what
// was wrong there before.
func lintFindings(d *result.Diff) []result.Finding {
	list := slices.Clone(d.Findings.New)
	for _, f := range d.Findings.Known {
		f.Severity, f.Message = result.SeverityInfo, "existing finding: "+f.Message
		list = append(list, f)
	}
	return list
}
