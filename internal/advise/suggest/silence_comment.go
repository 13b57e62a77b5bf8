package suggest

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

const silencePrefix = "No traffic was observed from"

// silenceComment returns the lines that name a Sidecar's workloads without observed traffic.
func silenceComment(workloads []string) string {
	if len(workloads) == 0 {
		return ""
	}
	text := textui.Clean(silencePrefix + " " + strings.Join(workloads, ", ") + ".")
	return strings.Join(textui.Wrap("# ", "# ", text, 100), "\n") + "\n"
}

// generatedSilence matches a silenceComment, unless the user has reworded it.
var generatedSilence = regexp.MustCompile(`(?m)^# ` + silencePrefix + `((?:,?(?:\n#)? [\w.-]+/[\w.-]+)+)\.\n`)

// recordSilence lists the workloads without observed traffic in each analyzed namespace.
func (tr *trafficReview) recordSilence() {
	if tr.traffic == nil || tr.AddOnly {
		return
	}
	tr.report.silent = map[string][]string{}
	for _, t := range tr.targets {
		silent := tr.report.silent[t.namespace]
		for _, c := range t.clients {
			if !c.reported {
				silent = append(silent, c.workload())
			}
		}
		tr.report.silent[t.namespace] = silent
	}
}

// Refresh removes the workloads that now have traffic, or no longer exist, from the comment in a Sidecar's document.
func (c Comments) Refresh(text, namespace string) string {
	silent, analyzed := c.report.silent[namespace]
	match := generatedSilence.FindStringSubmatch(text)
	if !analyzed || match == nil {
		return text
	}
	listed := strings.FieldsFunc(match[1], func(c rune) bool { return strings.ContainsRune(", #\n", c) })
	listed = slices.DeleteFunc(listed, func(workload string) bool { return !slices.Contains(silent, workload) })
	return strings.Replace(text, match[0], silenceComment(listed), 1)
}
