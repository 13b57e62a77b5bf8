// Package shell formats the commands that reports suggest, so that they are safe to paste into a POSIX shell.
package shell

import (
	"regexp"
	"strings"
)

var plainWord = regexp.MustCompile(`^[\w@%+:,./-][\w@%+=:,./-]*$`)

// Quote returns the argument as one shell word. It adds quotes only if they are needed.
func Quote(arg string) string {
	if plainWord.MatchString(arg) {
		return arg
	}
	return "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
}

// QuoteInline is Quote for a command that a report indents and wraps. It writes line breaks and tabs in the $'...' form of POSIX.1-2024.
func QuoteInline(arg string) string {
	if !strings.ContainsAny(arg, "\n\r\t") {
		return Quote(arg)
	}
	return "$'" + strings.NewReplacer(`\`, `\\`, "'", `\047`, "\n", `\n`, "\r", `\r`, "\t", `\t`).Replace(arg) + "'"
}

// Join quotes each argument and separates them with spaces.
func Join(args ...string) string {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = Quote(arg)
	}
	return strings.Join(words, " ")
}
