package report

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// withoutUnchangedInputs returns a report without the warnings that unanalyzedInputs counts.
// The user asked for the downloads, so each cause of their failure keeps one warning.
func withoutUnchangedInputs(d *result.Diff) *result.Diff {
	quiet := *d
	quiet.Warnings = slices.DeleteFunc(slices.Clone(d.Warnings), func(w result.Warning) bool { return w.Unchanged })
	downloads := slices.DeleteFunc(failedDownloads(nonBlocking(d.Gaps)), func(g result.Gap) bool { return g.Side != "" })
	for _, alike := range groupBy(downloads, func(g result.Gap) string { return g.Text }) {
		names := distinct(mapped(alike, func(g result.Gap) string { return g.Object.Name }))
		message := effect.MessageOf(alike[0])
		message.Problem = listText(names, namedClients) + ": " + message.Problem
		quiet.Warnings = append(quiet.Warnings, message.Warning(result.Source{}))
	}
	return &quiet
}

func isUnanalyzedInput(g result.Gap) bool {
	isRead := len(g.Proxies) > 0 // its proxies are known
	return g.Kind == result.Unmodelled && !g.Object.IsZero() && !isRead
}

// unanalyzedInputs counts the inputs that were not fully analyzed, and that the change does not concern.
func (v *diffView) unanalyzedInputs() int {
	inputs, sources := map[any]bool{}, map[result.Source]bool{}
	_, gaps := v.concerns()
	for _, g := range gaps {
		switch {
		case effect.IsFailedDownload(g): // shown as a warning
			sources[g.Object.Source] = true
		case isUnanalyzedInput(g) && len(v.oneSidedGaps(g.Object)) > 0: // see editedInputNotes
			sources[g.Object.Source] = true
		case isUnanalyzedInput(g):
			inputs[g.Object] = true
			sources[g.Object.Source] = g.Object.Source.File != ""
		}
	}
	for _, w := range v.Warnings {
		if w.Unchanged && !sources[w.Source] {
			inputs[w.Source.String()+w.Text] = true
		}
	}
	return len(inputs)
}

// oneSidedGaps returns the limitations that only one version of an input has, which shows that the change edits it.
func (v *diffView) oneSidedGaps(object result.Ref) (gaps []result.Gap) {
	for i := range v.Gaps {
		if g := &v.Gaps[i]; g.Side != "" && withoutSource(g.Object) == withoutSource(object) {
			gaps = append(gaps, *g)
		}
	}
	return gaps
}

// editedInputNotes names the edited inputs that were not fully analyzed, and whose edits are only assumed to be harmless.
func (v *diffView) editedInputNotes() []*changeFinding {
	var names, files []string
	_, gaps := v.concerns()
	isStated := func(g result.Gap) bool { return g.Kind != result.Assumed || g.Counted }
	for _, g := range gaps {
		if !isUnanalyzedInput(g) || effect.IsFailedDownload(g) {
			continue
		}
		if edits := v.oneSidedGaps(g.Object); len(edits) > 0 && !slices.ContainsFunc(edits, isStated) {
			names = append(names, cmp.Or(resourceName(g.Object), g.Object.Name))
			files = append(files, g.Object.Source.File)
		}
	}
	names = distinct(names)
	if len(names) == 0 {
		return nil
	}
	text := listText(names, namedClients) + verb(len(names), " was", " were") +
		" not fully analyzed. The edits are assumed not to affect traffic"
	return []*changeFinding{{kind: limitationNote, topic: topicOf("edited", names), text: text, places: distinct(files)}}
}
