package snapshot

import (
	"regexp"
	"strings"
)

var variablePlaceholder = regexp.MustCompile(`(^|[^a-z0-9])var-[a-z0-9]`)

// HasVariable reports whether a name contains the placeholder value of a Flux variable, so that the real name is unknown.
func HasVariable(name string) bool {
	return strings.Contains(name, "var-") && variablePlaceholder.MatchString(name)
}
