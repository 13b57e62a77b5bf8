package report

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// foldedEntries limits a collapsed section of a diff comment. The HTML report and --all have the rest.
const foldedEntries = 10

// once omits the advice that the comment already contains. A message states its problem in the first sentence, and advice follows.
func (m *markdown) once(message string) string {
	sentences := strings.SplitAfter(message, ". ")
	advice := slices.DeleteFunc(sentences[1:], func(s string) bool { return !m.isFirst(strings.TrimRight(s, ". ")) })
	return strings.TrimSuffix(sentences[0]+strings.Join(advice, ""), " ")
}

// isFirst records a text, and reports whether it is new to the comment.
func (m *markdown) isFirst(text string) bool {
	if m.written == nil {
		m.written = map[string]bool{}
	}
	isNew := !m.written[text]
	m.written[text] = true
	return isNew
}

// message formats a problem and its new advice.
func (m *markdown) message(text string) string { return plainSentences(m.once(text)) }

// plainSentences shortens each sentence separately, so that a long location does not hide the advice.
func plainSentences(text string) string {
	const maxSentences = 6
	return strings.Join(mapped(strings.SplitAfterN(text, ". ", maxSentences), plain), "")
}

// newNotes omits the fixes and explanations that the comment already contains.
func (m *markdown) newNotes(notes []textui.Note) (kept []textui.Note) {
	for _, n := range notes {
		switch {
		case n == noKnownClient && !m.isFirst(n.Text):
			n.Text = "none is known"
		case !slices.Contains([]string{"fix", "or", "detail"}, n.Label):
			n.Text = m.once(n.Text)
		case !m.isFirst(n.Label + n.Text + n.Code):
			continue
		}
		kept = append(kept, n)
	}
	return kept
}

// withoutUnchangedInputs returns a report without the warnings that omittedText counts.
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

// omittedText counts the unread inputs and the limitations that do not concern the change.
func omittedText(gaps []result.Gap, warnings []result.Warning) string {
	inputs, sources := map[any]bool{}, map[result.Source]bool{}
	var general []result.Gap
	for _, g := range gaps {
		switch {
		case effect.IsFailedDownload(g): // shown as a warning
			sources[g.Object.Source] = true
		case isUnanalyzedInput(g):
			inputs[g.Object] = true
			sources[g.Object.Source] = g.Object.Source.File != ""
		default:
			general = append(general, g)
		}
	}
	for _, w := range warnings {
		if w.Unchanged && !sources[w.Source] {
			inputs[w.Source.String()+w.Text] = true
		}
	}
	var counts []string
	if len(inputs) > 0 {
		counts = append(counts, count(len(inputs), "unchanged input that was", "unchanged inputs that were")+" not fully analyzed")
	}
	if len(general) > 0 {
		counts = append(counts, otherGapsText(general))
	}
	return strings.Join(counts, ", and ")
}

// inventedAddress matches an address or subnet in the ranges of synthesized pods (10.244.0.0/14), synthesized cluster IPs (10.97.0.0/16)
// and placeholder backends (241.0.0.0/8).
var inventedAddress = regexp.MustCompile(`\b(10\.(24[4-7]|97)|241\.\d+)\.\d+\.\d+(/\d+)?`)

// withoutInventedAddresses hides the addresses of synthesized pods and Services, which mean nothing in the reader's cluster.
// It keeps subnets, and the addresses that the change itself writes.
func (v *diffView) withoutInventedAddresses(text string) string {
	if v.Base.Mesh.Assumed+v.Head.Mesh.Assumed+v.Summary.AssumedSidecars == 0 {
		return text
	}
	return inventedAddress.ReplaceAllStringFunc(text, func(address string) string {
		isSubnet := strings.Contains(address, "/") && !strings.HasSuffix(address, "/32")
		writes := func(f result.FieldChange) bool { return strings.Contains(f.Before+" "+f.After, address) }
		if isSubnet || slices.ContainsFunc(v.Inputs, func(in result.Input) bool { return slices.ContainsFunc(in.Fields, writes) }) {
			return address
		}
		if strings.HasPrefix(address, "10.97.") {
			return "SERVICE-IP"
		}
		return "POD-IP"
	})
}
