package report

import (
	"bufio"
	"bytes"
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// A report with folded changes can expand to millions of them. It is encoded with empty lists of changes, which are then
// filled in one change at a time. No string can look like such a list: JSON escapes line breaks, and YAML indents the lines further.

// withoutChanges returns a copy of a diff with empty lists, and the changes of each environment.
// It returns nil for any other answer, and if no change is folded.
func withoutChanges(answer any) (outline *result.Diff, changes [][]result.Change) {
	d, _ := answer.(*result.Diff)
	if d == nil {
		return nil, nil
	}
	reports := append([]*result.Diff{d}, d.OtherEnvironments...)
	if !slices.ContainsFunc(reports, func(d *result.Diff) bool { return xdslist.Catalog(d.Changes) != nil }) {
		return nil, nil
	}
	for i, report := range reports {
		changes = append(changes, report.Changes)
		reports[i] = new(*report)
		reports[i].Changes = []result.Change{}
	}
	reports[0].OtherEnvironments = reports[1:]
	return reports[0], changes
}

func streamDiffJSON(w io.Writer, outline *result.Diff, changes [][]result.Change) error {
	var encoded strings.Builder
	if err := DocumentJSON(&encoded, outline); err != nil {
		return err
	}
	s := newJSONStream(w)
	rest := strings.TrimSuffix(strings.TrimPrefix(encoded.String(), "{"), "\n}\n")
	margin := indent
	for _, list := range changes {
		key := "\n" + margin + `"changes": [`
		before, after, _ := strings.Cut(rest, key)
		s.text(before + key)
		separator := "\n"
		for change := range xdslist.Expand(list) {
			s.text(separator + margin + indent)
			s.value(&change, margin+indent)
			if s.err != nil {
				return s.err
			}
			separator = ",\n"
		}
		if len(list) > 0 {
			s.text("\n" + margin)
		}
		rest = after
		margin = strings.Repeat(indent, 3)
	}
	s.text(rest)
	return s.close()
}

func streamDiffYAML(w io.Writer, outline []byte, changes [][]result.Change) error {
	out := bufio.NewWriterSize(w, 1<<16)
	const heading = "\notherEnvironments:"
	first, others, hasOthers := strings.Cut(string(outline), heading)
	if err := fillYAML(out, first, "", changes[:1]); err != nil {
		return err
	}
	if hasOthers {
		if err := fillYAML(out, heading+others, indent, changes[1:]); err != nil {
			return err
		}
	}
	return out.Flush()
}

// fillYAML writes a part of an outline, and fills in its lists of changes, whose keys are indented by margin.
func fillYAML(w io.Writer, outline, margin string, changes [][]result.Change) error {
	key := "\n" + margin + "changes:"
	var entry bytes.Buffer
	for _, list := range changes {
		before, after, _ := strings.Cut(outline, key+" []")
		outline = after
		before += key
		if len(list) == 0 {
			before += " []"
		}
		if _, err := io.WriteString(w, before); err != nil {
			return err
		}
		for change := range xdslist.Expand(list) {
			entry.Reset()
			if err := writeYAMLEntry(&entry, []any{&change}, "- ", &change); err != nil {
				return err
			}
			lines := "\n" + strings.TrimSuffix(entry.String(), "\n")
			if _, err := io.WriteString(w, strings.ReplaceAll(lines, "\n", "\n"+margin)); err != nil {
				return err
			}
		}
	}
	_, err := io.WriteString(w, outline)
	return err
}
