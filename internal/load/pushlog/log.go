// Package pushlog reads the pushes in istiod's log. It keeps totals instead of lines, so a large log needs little memory.
package pushlog

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// Limits of a log.
const (
	maxLineBytes = 16 << 20
	maxPushes    = 1_000_000 // distinct values of Push, and proxies
)

// bufferBytes is also the part of an export in which the path of its records is searched.
const bufferBytes = 64 << 10

// StandardInput is the name of that stream in messages.
const StandardInput = "standard input"

// TailHint explains a common reason for a short log.
const TailHint = "With a label selector, kubectl logs prints only the last 10 lines of each pod, unless you add --tail=-1."

// Key identifies a changed resource as istiod does. For a service, Name is its host.
type Key struct{ Kind, Namespace, Name string }

// Push is what the log shows of one push.
type Push struct {
	Named  Key    // a random one of the changed resources; zero if the push has only a reason
	Keys   int    // the number of changed resources
	Reason string // of a push without resources, such as "tag"
	Forced bool   // every proxy receives everything
	// HasRepeats is true if istiod received more events than the push has keys.
	HasRepeats bool
	// Legacy marks the format of Istio 1.30 and earlier, which logs the kind ServiceEntry for endpoints too.
	// In that format, Full is false for a push of only endpoints or Secrets.
	Legacy, Full bool

	triggers string // see Triggers; a string keeps Push comparable
}

// Triggers returns the key of each change that debug lines list for the push. They omit changes of only endpoints.
func (p *Push) Triggers() (keys []Key) {
	for text := range strings.FieldsSeq(p.triggers) {
		keys = append(keys, keyOf(text))
	}
	return keys
}

// Sent are the logged bytes, summed over all istiod pods. istiod does not log pushes of only endpoints.
type Sent struct {
	Pushed    int64 // Envoy configuration, because of changes
	Requested int64 // mostly because a proxy connected
	Ambient   int64 // workloads and policies of ambient mode, because of changes
}

// Log summarizes the logs of one or more istiod pods. The zero value is empty.
type Log struct {
	Totals
	// Proxies has every proxy that received a logged response, by POD.NAMESPACE.
	Proxies map[string]*Proxy
	// Services is the largest number of services that istiod logged, or 0.
	Services int
	// Warnings describe the input that could not be used.
	Warnings []string

	terminations map[string]time.Time // the first end of a connection, by POD.NAMESPACE

	runs []*run
	seen map[string]*history // by the prefix of the lines

	slots   [recentSlots]slot // a ring; see placeOf
	current []*Totals         // see totalsAt
}

// Read adds a log as kubectl, the kubelet or a log collector writes it. Name is used in messages.
func (l *Log) Read(name string, r io.Reader) error {
	if l.Pushes == nil {
		l.Totals = *newTotals()
		l.Proxies = map[string]*Proxy{}
		l.terminations = map[string]time.Time{}
		l.seen = map[string]*history{}
	}
	text, err := userfile.TextStream(r)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	buffered := bufio.NewReaderSize(text, bufferBytes)
	start, err := buffered.Peek(bufferBytes)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) { // gzip repeats the last of these
		return fmt.Errorf("%s: %w", name, err)
	}
	file := &reader{log: l, export: exportOf(start), pods: map[string]*pod{}, keys: map[string]Key{}}
	lines := bufio.NewScanner(buffered)
	lines.Buffer(make([]byte, 2*bufferBytes), maxLineBytes)
	lines.Split(splitLines)
	for lines.Scan() {
		file.read(lines.Bytes())
		if max(len(l.Pushes), len(l.Proxies)) > maxPushes {
			return fmt.Errorf("%s:%d: the log has more than %d different pushes or proxies. Use a shorter period", name, file.lines, maxPushes)
		}
	}
	file.finish()
	switch err := lines.Err(); {
	case file.exportedPushes > 2*file.pushes, errors.Is(err, bufio.ErrTooLong) && file.lines == 0 && file.export.format != "":
		return file.export.unreadable(name)
	case errors.Is(err, io.ErrUnexpectedEOF):
		l.Warnings = append(l.Warnings, fmt.Sprintf("%s is truncated after line %d.", name, file.lines))
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("%s:%d: the line is longer than %s", name, file.lines+1, userfile.Limit(maxLineBytes))
	case err != nil:
		return fmt.Errorf("%s:%d: %w", name, file.lines+1, err)
	}
	switch {
	case file.damaged == 1:
		l.Warnings = append(l.Warnings, fmt.Sprintf("%s:%d: skipped an incomplete line.", name, file.firstDamaged))
	case file.damaged > 1:
		l.Warnings = append(l.Warnings, fmt.Sprintf("%s:%d: skipped an incomplete line, and %d more.", name, file.firstDamaged, file.damaged-1))
	}
	if file.pushes+file.connections == 0 {
		l.Warnings = append(l.Warnings, name+" has no push lines.")
	}
	return nil
}

// Check returns an error unless the log has a push or a connection.
func (l *Log) Check() error {
	if len(l.runs) > 0 {
		return nil
	}
	return fmt.Errorf(`%s A push line has a timestamp and "Push debounce stable". `+
		"%s Check that this is istiod's log, that its log level for the ads scope is info or debug, and that the mesh changed in this period",
		strings.Join(l.Warnings, " "), TailHint)
}

// splitLines also accepts CR as the end of a line. Unlike bufio.ScanLines, it keeps the CR of CRLF, which the parser ignores.
func splitLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	end := bytes.IndexByte(data, '\n')
	if end < 0 && len(data) > 0 {
		end = bytes.IndexByte(data[:len(data)-1], '\r')
		if end >= 0 && data[end+1] == '\r' {
			end = -1
		}
	}
	switch {
	case end >= 0:
		return end + 1, data[:end], nil
	case atEOF && len(data) > 0:
		return len(data), data, nil
	}
	return 0, nil, nil
}

// Compare orders pushes, so that results do not depend on the order of a map.
func Compare(a, b Push) int {
	if order := cmp.Or(cmp.Compare(a.Named.Name, b.Named.Name), cmp.Compare(a.Keys, b.Keys)); order != 0 {
		return order
	}
	return cmp.Or(cmp.Compare(a.Named.Kind, b.Named.Kind), cmp.Compare(a.Named.Namespace, b.Named.Namespace),
		cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.triggers, b.triggers))
}
