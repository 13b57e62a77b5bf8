package textui

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Clean escapes control characters, other unprintable characters and invalid UTF-8, so that a
// terminal displays them instead of interpreting them.
// It also escapes GitHub Actions workflow commands.
func Clean(s string) string { return escapeWorkflowCommand(escapeUnprintable(s)) }

func escapeUnprintable(s string) string {
	if utf8.ValidString(s) && strings.IndexFunc(s, unprintable) < 0 {
		return s
	}
	var b strings.Builder
	for i, r := range s {
		switch {
		case r == utf8.RuneError && !strings.HasPrefix(s[i:], string(r)):
			fmt.Fprintf(&b, `\x%02x`, s[i]) // not UTF-8
		case unprintable(r):
			quoted := fmt.Sprintf("%+q", r)
			b.WriteString(quoted[1 : len(quoted)-1])
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

func unprintable(r rune) bool {
	return r != ' ' && !unicode.IsGraphic(r) || unicode.Is(unicode.Zs, r) && r != ' '
}

// GitHub Actions runs a log line of the form "::name parameters::value", even if it is indented.
var workflowCommand = regexp.MustCompile(`^( *)(::[A-Za-z].*::)`)

func escapeWorkflowCommand(line string) string {
	line = strings.ReplaceAll(line, "##[", `##\[`) // the older syntax works anywhere in a line
	if !strings.Contains(line, "::") {
		return line
	}
	return workflowCommand.ReplaceAllString(line, `$1\$2`)
}
