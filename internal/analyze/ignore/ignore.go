// Package ignore reads and writes the entries of the mesh-audit/ignore annotation.
package ignore

import (
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Unknown is the destination of the traffic that neither metrics nor logs name.
const Unknown = "unknown"

// TrafficForm describes a traffic entry in messages.
const TrafficForm = "MA3008 NAMESPACE/WORKLOAD to DESTINATION [until YYYY-MM-DD]: REASON"

// Entry either suppresses rules on the annotated object, or acknowledges one client's traffic to a host that a Sidecar omits.
type Entry struct {
	// Rules are the IDs or names in "MA1003, MA1015: reason". They are not validated.
	Rules []string
	// Client is "namespace/workload". Destination is a host or IP address with an optional port, or Unknown.
	Client, Destination, Reason string
	// Until is the last day, in UTC, whose traffic the entry covers. It is zero for an entry without an end.
	Until time.Time
	// Invalid is true for text that begins like a traffic entry, but does not have the TrafficForm.
	Invalid bool
}

const trafficRule = `(?i:MA3008|sidecar-cuts-used-host)[ \t]+`

var (
	ruleEntry = regexp.MustCompile(`(?:^|[;,\n])\s*([\w-]+(?:\s*,\s*[\w-]+)*)\s*:\s*[^\s;]`)
	// trafficStart does not match a reason that only mentions the rule.
	trafficStart = regexp.MustCompile(`(?:^|[;,\n])\s*(` + trafficRule + `)(?:[^\s:;]*/|(?:[^\s:;]+[ \t]+)?to[ \t])`)
	trafficEnd   = regexp.MustCompile(`[;\n]|,\s*MA\d|$`)
	trafficEntry = regexp.MustCompile(`^` + trafficRule + `([\w.-]+/[\w.-]+)[ \t]+to[ \t]+((?:\*\.)?[\w.:\[\]-]+)` +
		`(?:[ \t]+until[ \t]+([\d-]+))?[ \t]*:[ \t]+(\S.*)$`)
)

// Parse returns the entries in their order. It skips other text, including a rule without a reason.
func Parse(annotation string) (entries []Entry) {
	for {
		start := trafficStart.FindStringSubmatchIndex(annotation)
		if start == nil {
			return append(entries, parseRules(annotation)...)
		}
		entries = append(entries, parseRules(annotation[:start[0]])...)
		rest := annotation[start[2]:]
		end := trafficEnd.FindStringIndex(rest)[0]
		entries = append(entries, parseTraffic(strings.TrimSpace(rest[:end])))
		annotation = rest[end:]
	}
}

func parseRules(text string) (entries []Entry) {
	for _, match := range ruleEntry.FindAllStringSubmatch(text, -1) {
		var e Entry
		for name := range strings.SplitSeq(match[1], ",") {
			e.Rules = append(e.Rules, strings.TrimSpace(name))
		}
		entries = append(entries, e)
	}
	return entries
}

func parseTraffic(text string) Entry {
	match := trafficEntry.FindStringSubmatch(text)
	if match == nil {
		return Entry{Invalid: true}
	}
	until, err := time.Parse(time.DateOnly, match[3])
	if match[3] != "" && (err != nil || until.IsZero()) {
		return Entry{Invalid: true}
	}
	return Entry{Client: match[1], Destination: strings.ToLower(match[2]), Until: until, Reason: match[4]}
}

// Find returns the entry for a client's traffic to a host, or to Unknown. The port is 0 if the data does not show it.
// end is the time at which the traffic was last sent, at the latest. It is zero if that is unknown.
func Find(annotation, client, host string, port int, end time.Time) (Entry, bool) {
	for _, e := range Parse(annotation) {
		if e.Client == client && e.matches(host, port) && e.lastsUntil(end) {
			return e, true
		}
	}
	return Entry{}, false
}

func (e Entry) lastsUntil(end time.Time) bool {
	return e.Until.IsZero() || !end.IsZero() && !end.After(e.Until.AddDate(0, 0, 1))
}

// matches also accepts NAME.NAMESPACE and NAME.NAMESPACE.svc for a Service.
func (e Entry) matches(host string, port int) bool {
	name, ownPort, err := net.SplitHostPort(e.Destination)
	if err != nil {
		name = e.Destination
	} else if port != 0 && ownPort != strconv.Itoa(port) {
		return false
	}
	short, _, isService := strings.Cut(host, ".svc.")
	return name == host || isService && strings.TrimSuffix(name, ".svc") == short
}

// Append returns the annotation with more traffic entries.
func Append(annotation string, entries ...Entry) string {
	var parts []string
	if existing := strings.TrimRight(annotation, "; \t\r\n"); existing != "" {
		parts = append(parts, existing)
	}
	for _, e := range entries {
		period := ""
		if !e.Until.IsZero() {
			period = " until " + e.Until.Format(time.DateOnly)
		}
		parts = append(parts, fmt.Sprintf("MA3008 %s to %s%s: %s", e.Client, e.Destination, period, e.Reason))
	}
	return strings.Join(parts, "; ")
}

var entryWithSeparator = regexp.MustCompile(`[^;\n]+[;\n]?`)

// Remove returns the annotation without an entry in the form that Append writes. All other text stays.
func Remove(annotation string, e Entry) string {
	rest := entryWithSeparator.ReplaceAllStringFunc(annotation, func(text string) string {
		if strings.Trim(text, "; \t\r\n") == Append("", e) {
			return ""
		}
		return text
	})
	if rest == annotation {
		return annotation
	}
	return strings.Trim(rest, "; \t\r\n")
}
