package report

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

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
