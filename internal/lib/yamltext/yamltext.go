// Package yamltext builds the short YAML fragments that reports suggest as fixes, and finds the line of a field.
package yamltext

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"sigs.k8s.io/yaml"
)

// Raw is an argument of Sprintf that is already YAML.
type Raw string

// Sprintf is fmt.Sprintf, except that it marshals each string and []string argument.
// The result stays on one line per argument, and is valid in both block and flow style.
func Sprintf(format string, args ...any) string {
	marshaled := make([]any, len(args))
	for i, arg := range args {
		switch value := arg.(type) {
		case string:
			marshaled[i] = String(value)
		case []string:
			items := make([]string, len(value))
			for n, item := range value {
				items[n] = String(item)
			}
			marshaled[i] = "[" + strings.Join(items, ", ") + "]"
		default:
			marshaled[i] = arg
		}
	}
	return fmt.Sprintf(format, marshaled...)
}

var flowSafe = regexp.MustCompile(`^[\w./][\w./*:-]*$`)

// String marshals a string. It omits the quotes only if kubectl's YAML library does, so that names such
// as 2024, no and *.example.com remain strings.
func String(value string) string {
	if flowSafe.MatchString(value) {
		if text, err := yaml.Marshal(value); err == nil && string(text) == value+"\n" {
			return value
		}
	}
	return strconv.Quote(value) // Go's escape sequences are a subset of YAML's
}
