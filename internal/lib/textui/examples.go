package textui

import (
	"strings"
)

// Examples joins at most n names, and counts the rest.
func Examples(names []string, n int) string {
	if len(names) <= n {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:n], ", ") + " and " + Number(len(names)-n) + " more"
}
