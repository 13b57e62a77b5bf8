package pushlog

import (
	"bytes"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// The messages are those of Istio's pilot/pkg/xds: debounce and ConfigUpdate in discovery.go, AdsPushAll in ads.go,
// and pushDeltaXds in delta.go. They are found anywhere in a line, so any text or JSON can surround them.
var (
	pushMarker      = []byte("Push debounce stable[")
	triggerMarker   = []byte("push triggered configs=[")
	connectedMarker = []byte(" ConnectedEndpoints:")
	responseMarker  = []byte(": PUSH")

	pushPattern = regexp.MustCompile(`^Push debounce stable\[(\d{1,9})\] (\d{1,9}) for (config|reason) (\S*)` +
		`(?: and (\d{1,9}) more configs| and .*)?: \S+ since last change, \S+ since last push, (forced|full)=(true|false)`)
)

// pushLine is a line of istiod's debouncer.
type pushLine struct {
	Push
	number int // counts the pushes of one istiod process
}

// parsePush parses a message that starts with pushMarker.
func parsePush(message []byte) (line pushLine, ok bool) {
	m := pushPattern.FindSubmatch(message)
	if m == nil || bytes.Contains(message[len(m[0]):], pushMarker) && bytes.Count(message, m[0]) == 1 { // several records on one line
		return line, false
	}
	line.number = atoi(m[1])
	line.Legacy = string(m[6]) == "full"
	isSet := string(m[7]) == "true"
	line.Full = line.Legacy && isSet
	line.Forced = !line.Legacy && isSet
	if string(m[3]) == "reason" {
		line.Reason, _, _ = strings.Cut(string(m[4]), ":")
	} else if len(m[4]) > 0 {
		line.Named = keyOf(string(m[4]))
		line.Keys = 1 + atoi(m[5])
		line.HasRepeats = atoi(m[2]) > line.Keys
	}
	line.Forced = line.Forced || line.Full && line.Keys == 0
	return line, true
}

func keyOf(text string) (key Key) {
	text = strings.ReplaceAll(text, `\/`, "/") // some JSON encoders escape slashes
	key.Kind, text, _ = strings.Cut(text, "/")
	key.Namespace, key.Name, _ = strings.Cut(text, "/")
	if key.Kind == "Address" { // one for each pod in ambient mode, and none has a price
		return Key{Kind: key.Kind}
	}
	return key
}

// atoi returns the number that a text starts with, or 0.
func atoi(text []byte) (n int) {
	const maxDigits = 9
	for _, c := range text[:min(len(text), maxDigits)] {
		if c < '0' || c > '9' {
			break
		}
		n = 10*n + int(c-'0')
	}
	return n
}

// response is a logged xDS response.
type response struct {
	xdsType, node []byte
	requested     bool
	bytes         int64
}

// parseResponse parses a line such as "LDS: PUSH request for node:cart-0.shop resources:40 removed:0 size:49.5kB".
func parseResponse(before, after []byte) (r response, ok bool) {
	start := len(before)
	for start > 0 && before[start-1] >= 'A' && before[start-1] <= 'Z' {
		start--
	}
	r.xdsType = before[start:]
	qualifier, rest, _ := bytes.Cut(after, []byte(" for node:"))
	r.requested = bytes.HasSuffix(qualifier, []byte("request"))
	r.node, rest, _ = bytes.Cut(rest, []byte(" "))
	_, rest, _ = bytes.Cut(rest, []byte(" size:"))
	size, _, hasUnit := bytes.Cut(rest, []byte("B"))
	if !hasUnit || len(size) == 0 {
		return r, false
	}
	unit := 1.0
	if power := strings.IndexByte("kMG", size[len(size)-1]); power >= 0 {
		unit = []float64{1e3, 1e6, 1e9}[power]
		size = size[:len(size)-1]
	}
	number, err := strconv.ParseFloat(string(size), 64)
	r.bytes = int64(number*unit + 0.5)
	return r, err == nil && number >= 0 && number <= 1000
}

// cutPod removes the prefix of kubectl logs --prefix.
func cutPod(line []byte) (pod, rest []byte) {
	line = bytes.TrimPrefix(line, []byte("\ufeff"))
	if !bytes.HasPrefix(line, []byte("[pod/")) {
		return nil, line
	}
	pod, rest, _ = bytes.Cut(line, []byte("] "))
	return pod, rest
}

// timeOf returns the first RFC 3339 timestamp of a line, or zero.
func timeOf(line []byte) time.Time {
	const dateLength, timeLength = len("2006-01-02"), len("T15:04:05")
	for i := dateLength; i+timeLength < len(line); i++ {
		if line[i] != 'T' || line[i-3] != '-' || line[i+3] != ':' {
			continue
		}
		end := i + timeLength
		for end < len(line) && strings.IndexByte("0123456789.:+-Z", line[end]) >= 0 {
			end++
		}
		var at time.Time
		if at.UnmarshalText(line[i-dateLength:end]) == nil {
			return at
		}
	}
	return time.Time{}
}
