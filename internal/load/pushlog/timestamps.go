package pushlog

import (
	"bytes"
	"time"
)

const (
	dateLength   = len("2006-01-02")
	secondLength = len("2006-01-02T15:04:05")
)

// stampKind ranks the timestamps of a line. kubectl, the container runtime and log collectors add their own.
// A collector's can be minutes late, or equal for a batch of lines.
type stampKind int

const (
	noStamp    stampKind = iota
	otherStamp           // of an envelope, or in the message
	timeField            // "time":"...", as in istiod's JSON format, but also in Docker's envelope
	ownStamp             // in istiod's text format, or in its JSON format inside another JSON string
)

// clock reads the timestamps of one file.
type clock struct {
	// hasEnvelopes is true once a line had another timestamp before istiod's own.
	hasEnvelopes bool
	second       [secondLength]byte // the text of atSecond
	atSecond     time.Time
}

// timeOf returns the time at which istiod wrote a line, or zero.
func (c *clock) timeOf(line []byte) time.Time {
	stamp, _ := c.stampOf(line)
	return parseStamp(stamp)
}

// secondOf is like timeOf, but omits the fraction. It parses each second once, because a push can log thousands of responses.
// A line without a timestamp has the time of the previous call.
func (c *clock) secondOf(line []byte) time.Time {
	stamp, _ := c.stampOf(line)
	if stamp != nil && !bytes.HasPrefix(stamp, c.second[:]) {
		copy(c.second[:], stamp)
		c.atSecond = parseStamp(stamp).Truncate(time.Second)
	}
	return c.atSecond
}

func parseStamp(stamp []byte) (at time.Time) {
	if stamp == nil || at.UnmarshalText(stamp) != nil {
		return time.Time{}
	}
	return at
}

// stampOf returns the first of the best RFC 3339 timestamps of a line, or nil.
func (c *clock) stampOf(line []byte) (stamp []byte, best stampKind) {
	isFirst := true
	for start, end := nextStamp(line, 0); end > 0; start, end = nextStamp(line, end) {
		if kind := kindOfStamp(line[:start], line[end:]); kind > best {
			isFirst = best == noStamp
			best = kind
			stamp = line[start:end]
		}
		if best == ownStamp {
			break
		}
	}
	c.hasEnvelopes = c.hasEnvelopes || !isFirst
	return stamp, best
}

// idleTimeOf is timeOf for a line that only extends the log's period. An envelope's clock must not do that.
func (c *clock) idleTimeOf(line []byte) time.Time {
	stamp, kind := c.stampOf(line)
	if c.hasEnvelopes && kind == otherStamp {
		return time.Time{}
	}
	return parseStamp(stamp)
}

// nextStamp returns the bounds of the next text that looks like a timestamp. end is 0 if there is none.
func nextStamp(line []byte, from int) (start, end int) {
	for start = from; start+secondLength < len(line); start++ {
		skipped := bytes.IndexByte(line[start+dateLength:len(line)-(secondLength-dateLength)], 'T')
		if skipped < 0 {
			break
		}
		start += skipped
		if line[start+dateLength-3] != '-' || line[start+dateLength+3] != ':' {
			continue
		}
		end = start + secondLength
		for end < len(line) && isStampSuffix(line[end]) {
			end++
		}
		return start, end
	}
	return 0, 0
}

func isStampSuffix(c byte) bool {
	return c >= '0' && c <= '9' || c == '.' || c == 'Z' || c == ':' || c == '+' || c == '-'
}

var (
	levels     = [][]byte{[]byte("info"), []byte("debug"), []byte("warn"), []byte("error")}
	separators = [][]byte{[]byte("\t"), []byte(`\t`), []byte(`\u0009`), []byte(" ")}
)

func kindOfStamp(before, after []byte) stampKind {
	for _, separator := range separators {
		rest, isSeparated := bytes.CutPrefix(after, separator)
		if isSeparated && startsWithLevelAndScope(bytes.TrimLeft(rest, " ")) {
			return ownStamp
		}
	}
	switch {
	case bytes.HasSuffix(before, []byte(`\"time\":\"`)):
		return ownStamp
	case bytes.HasSuffix(before, []byte(`"time":"`)), bytes.HasSuffix(before, []byte(`"time": "`)):
		return timeField
	}
	return otherStamp
}

// startsWithLevelAndScope is false for a collector's level, which istiod's timestamp or JSON follows.
func startsWithLevelAndScope(text []byte) bool {
	for _, level := range levels {
		if rest, found := bytes.CutPrefix(text, level); found {
			rest = bytes.TrimLeft(rest, " \t")
			return len(rest) > 0 && rest[0] != '{' && (rest[0] < '0' || rest[0] > '9')
		}
	}
	return false
}
