package report

import "strings"

// simulatedParagraph names the simulated settings in Markdown. It is empty if there are none.
func simulatedParagraph(flags []string) string {
	if len(flags) == 0 {
		return ""
	}
	return "**Simulated:** " + code(strings.Join(flags, " ")) + "\n\n"
}
