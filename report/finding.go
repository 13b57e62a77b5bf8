package report

import (
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

var severityStyles = map[result.Severity]textui.Style{
	result.SeverityError: textui.Error, result.SeverityWarning: textui.Warning, result.SeverityInfo: textui.Info,
}

func printFinding(p *textui.Printer, f *result.Finding) { p.Finding(findingLayout(f)) }

func findingLayout(f *result.Finding) textui.Finding {
	return textui.Finding{
		Style:    severityStyles[f.Severity],
		Label:    fmt.Sprintf("%s[%s]", f.Severity, f.Rule),
		Headline: f.Message,
		Location: location(f.Object),
		Notes:    append([]textui.Note{{Label: "field", Text: f.Field}}, findingNotes(f)...),
	}
}

// location returns "file:line  Kind namespace/name", without the parts that are unknown.
func location(r result.Ref) string { return strings.TrimSpace(r.Source.String() + "  " + refName(r)) }

// findingNotes returns the cause, impact and fixes that every format prints.
func findingNotes(f *result.Finding) []textui.Note {
	var notes []textui.Note
	if f.Cause != "" {
		notes = append(notes, textui.Note{Label: "cause", Text: f.Cause})
	}
	if f.Proxies+len(f.Examples) > 0 {
		notes = append(notes, textui.Note{Label: "impact", Text: impactText(f)})
	} else if f.Assumed {
		notes = append(notes, textui.Note{Label: "impact", Text: "workloads that the input lacks (assumed)"})
	}
	for i := range f.Fix {
		note := fixNote(&f.Fix[i], f.Object)
		if i > 0 {
			note.Label = "or"
		}
		notes = append(notes, note)
		if cost := f.Fix[i].Cost; cost != nil && cost.Failing > 0 {
			notes = append(notes, textui.Note{Label: "breaks", Text: "With this fix, requests start to fail, such as " + cost.Example + "."})
		}
	}
	if len(f.Commands) > 0 {
		notes = append(notes, textui.Note{Label: "fix", Text: "Run:", Code: strings.Join(f.Commands, "\n")})
	}
	return notes
}

func impactText(f *result.Finding) string {
	workloads := strings.Join(f.Examples, ", ")
	if f.More {
		workloads += ", ..."
	}
	text := count(f.Proxies, "proxy", "proxies") + " (" + workloads + ")"
	switch {
	case f.Assumed && f.Proxies > 0:
		text += ", with the workloads that the input lacks (assumed)"
	case f.Assumed:
		text = workloads + " (assumed)"
	case f.Proxies == 0:
		text = workloads + " (no running pods)"
	}
	if f.Symptom == "" {
		return text
	}
	return withFlagName(f.Symptom) + " on " + text
}

// flagNames spells out the most common Envoy response flags.
var flagNames = map[string]string{
	"NC": "no cluster", "NR": "no route", "UH": "no healthy upstream", "UO": "upstream overflow",
	"UR": "upstream remote reset", "NFCF": "no filter configuration",
	"UF": "upstream connection failure", "UC": "upstream connection termination", "UPE": "upstream protocol error",
}

// withFlagName turns "503 NC" into "503 NC (no cluster)".
func withFlagName(text string) string {
	flag := text[strings.LastIndexByte(text, ' ')+1:]
	if name := flagNames[flag]; name != "" && text == "connection closed "+flag {
		return "connection closed (response flag " + flag + ", " + name + ")"
	} else if name != "" {
		return text + " (" + name + ")"
	}
	return text
}

// fixNote returns the instruction and the YAML for a fix. It names the resource to edit in full
// unless that is shown, the resource whose location was just printed.
func fixNote(fix *result.Fix, shown result.Ref) textui.Note {
	target := refText(fix.Object)
	if fix.Object == shown {
		kind, _, _ := strings.Cut(shown.Kind, ".") // without the API group
		target = "the " + kind
	}
	note := textui.Note{Label: "fix", Code: fix.YAML}
	switch {
	case fix.Field == "":
		note.Text = "Create this resource:"
	case fix.Field == "metadata.annotations":
		note.Text = "Set this annotation on " + target + ":"
	case strings.HasPrefix(fix.YAML, "- "):
		note.Text = "Add this to " + fix.Field + " of " + target + ":"
	default:
		note.Text = "Set this in " + fix.Field + " of " + target + ":"
	}
	return note
}

// noteLines renders notes for annotations, SARIF and JUnit, whose viewers wrap the text.
func noteLines(notes []textui.Note) []string {
	var lines []string
	for _, n := range notes {
		lines = append(lines, Clean(n.Label+": "+n.Text))
		for line := range strings.Lines(n.Code) {
			lines = append(lines, "  "+Clean(strings.TrimSuffix(line, "\n")))
		}
	}
	return lines
}

// noteList renders notes as a nested Markdown list, with YAML in fenced blocks.
func noteList(notes []textui.Note) string {
	var list strings.Builder
	for _, n := range notes {
		list.WriteString("  - " + n.Label + ": " + plain(n.Text) + "\n")
		if n.Code == "" {
			continue
		}
		fence := "```"
		for strings.Contains(n.Code, fence) {
			fence += "`"
		}
		textui.New(&list, 0, false).Indent().Indent().Code(fence + "yaml\n" + strings.TrimSuffix(n.Code, "\n") + "\n" + fence)
	}
	return list.String()
}
