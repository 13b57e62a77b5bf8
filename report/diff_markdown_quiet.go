package report

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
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

// withUnchangedInputsCounted returns a report with at most one warning about the unread input that the change does not edit.
func withUnchangedInputsCounted(d *result.Diff) *result.Diff {
	isUnchanged := func(w result.Warning) bool { return w.Unchanged }
	counted := *d
	counted.Warnings = slices.DeleteFunc(slices.Clone(d.Warnings), isUnchanged)
	n := len(d.Warnings) - len(counted.Warnings)
	if n < 2 {
		return d
	}
	first := d.Warnings[slices.IndexFunc(d.Warnings, isUnchanged)]
	example := strings.TrimPrefix(first.Source.String()+": "+first.Text, ": ")
	text := withCommas(n) + " unchanged inputs could not be read. For example, " + example
	counted.Warnings = append(counted.Warnings, result.Warning{Text: text})
	return &counted
}

// omittedGapsText counts the limitations that do not concern the change.
func omittedGapsText(gaps []result.Gap) string {
	inputs := map[result.Ref]bool{}
	var general []result.Gap
	for _, g := range gaps {
		if g.Kind == result.Unmodelled && !g.Object.IsZero() {
			inputs[g.Object] = true
		} else {
			general = append(general, g)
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

// podAddress matches an address or subnet in 10.244.0.0/14, from which package complete gives synthesized pods their addresses.
var podAddress = regexp.MustCompile(`\b10\.24[4-7]\.\d+\.\d+(/\d+)?`)

// withoutInventedAddresses hides the addresses of synthesized pods, which mean nothing in the reader's cluster.
// It keeps subnets, and the addresses that the change itself writes.
func (v *diffView) withoutInventedAddresses(text string) string {
	if v.Base.Mesh.Assumed+v.Head.Mesh.Assumed == 0 {
		return text
	}
	return podAddress.ReplaceAllStringFunc(text, func(address string) string {
		isSubnet := strings.Contains(address, "/") && !strings.HasSuffix(address, "/32")
		writes := func(f result.FieldChange) bool { return strings.Contains(f.Before+" "+f.After, address) }
		if isSubnet || slices.ContainsFunc(v.Inputs, func(in result.Input) bool { return slices.ContainsFunc(in.Fields, writes) }) {
			return address
		}
		return "POD-IP"
	})
}
