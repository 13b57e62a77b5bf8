package pushlog

import (
	"bytes"
	"strconv"
	"strings"
)

// The messages are those of Istio's pilot/pkg/xds: debounce and ConfigUpdate in discovery.go, AdsPushAll in ads.go,
// and pushDeltaXds in delta.go. They are found anywhere in a line, so any text or JSON can surround them.
var (
	pushMarker      = []byte("Push debounce stable[")
	triggerMarker   = []byte("push triggered configs=[")
	servicesMarker  = []byte("Pushing Services:")
	connectedMarker = []byte("ConnectedEndpoints:")
	responseMarker  = []byte("PUSH")
)

// pushLine is a line of istiod's debouncer.
type pushLine struct {
	Push
	number int // counts the pushes of one istiod process
}

// parsePush parses a message that starts with pushMarker, such as
//
//	Push debounce stable[7] 3 for config Secret/a/b and 1 more configs: 1s since last change, 1s since last push, forced=false
//
// A regular expression would take most of the time for a large log.
func (r *reader) parsePush(message []byte) (line pushLine, ok bool) {
	message = message[len(pushMarker):]
	subject, flag, _ := bytes.Cut(message, []byte("last push, ")) // a search that starts with a space is slow
	line.Legacy = bytes.HasPrefix(flag, []byte("full="))
	_, value, _ := bytes.Cut(flag, []byte("="))
	isSet := bytes.HasPrefix(value, []byte("true"))
	if !isSet && !bytes.HasPrefix(value, []byte("false")) || bytes.Contains(message, pushMarker) { // truncated, or several records
		return line, false
	}
	line.Full = line.Legacy && isSet
	line.Forced = !line.Legacy && isSet
	line.number = atoi(subject)
	_, events, _ := bytes.Cut(subject, []byte("] "))
	subject, _, _ = bytes.Cut(subject, []byte(": "))
	_, reasons, hasReasons := bytes.Cut(subject, []byte(" for reason "))
	_, keys, hasKeys := bytes.Cut(subject, []byte(" for config "))
	switch {
	case hasReasons:
		reason, _, _ := bytes.Cut(reasons, []byte(":"))
		line.Reason = string(reason)
	case !hasKeys:
		return line, false
	case len(keys) > 0:
		named, others, _ := bytes.Cut(keys, []byte(" and "))
		line.Named = r.keyOf(named)
		line.Keys = 1 + atoi(others)
		line.HasRepeats = atoi(events) > line.Keys
	}
	line.Forced = line.Forced || line.Full && line.Keys == 0
	return line, true
}

// keyOf allocates each distinct key once.
func (r *reader) keyOf(text []byte) Key {
	key, known := r.keys[string(text)]
	if !known {
		owned := string(text)
		key = keyOf(owned)
		if len(r.keys) < maxPushes {
			r.keys[owned] = key
		}
	}
	return key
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
