// Package report renders results as text, JSON, YAML, Markdown, SARIF, JUnit and GitHub annotations.
// It uses only the data in audit/result, so a saved result renders like a fresh one.
package report

import (
	"fmt"
	"io"
	"strconv"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// Clean escapes control characters and other unprintable characters for a terminal.
func Clean(s string) string { return textui.Clean(s) }

// printFirst prints the first n items, or all of them, and then counts the rest.
func printFirst[T any](p *textui.Printer, items []T, all bool, n int, printItem func(T)) {
	n = min(len(items), limit(all, n))
	for _, item := range items[:n] {
		printItem(item)
	}
	printOmitted(p, len(items)-n)
}

// bytesText shows a number of bytes in units of 1000, as istiod's metrics count.
func bytesText(n int64) string { return textui.Bytes(n) }

// count shows a number with its noun.
func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return withCommas(n) + " " + many
}

// withCommas formats a count as "3,692".
func withCommas(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}

// shorten cuts s to width columns, keeping its end where the telling part is.
func shorten(s string, width int) string {
	r := []rune(s)
	if len(r) <= width {
		return s
	}
	return "…" + string(r[len(r)-width+1:])
}

// errWriter keeps the first write error, for the formats that textui does not lay out.
type errWriter struct {
	w   io.Writer
	err error
}

func (e *errWriter) Write(p []byte) (int, error) {
	if e.err != nil {
		return 0, e.err
	}
	n, err := e.w.Write(p)
	e.err = err
	return n, err
}

func (e *errWriter) linef(format string, args ...any) { fmt.Fprintf(e, format+"\n", args...) }
