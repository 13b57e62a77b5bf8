package report

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// Simulation writes how each revision's connections rebalance after an event.
func Simulation(out io.Writer, s *result.Simulation, o ScopeOptions) error {
	var parts []part
	for i := range s.Istiods {
		parts = append(parts, simulated(s.Event, &s.Istiods[i]))
	}
	return printParts(out, parts, s.Gaps, o)
}

func simulated(event string, s *result.Simulated) part {
	p := part{texts: []string{fmt.Sprintf("istiod revision %s, %s: %s",
		s.Revision, event, clauses(outageText(s), evenText(s), outgrownText(s)))}}
	p.assume(s.Assumed)
	p.texts = append(p.texts, fmt.Sprintf("istiod has %s on %s. %s", connectionsText(s), podsText(s), expiryText(s)))
	if advice := scalingAdvice(s); advice != "" {
		p.texts = append(p.texts, advice)
	}
	if s.After == 0 || s.Connections == 0 {
		return p
	}
	p.rows = [][]string{{"TIME", "PODS", "CONNECTIONS", "BUSIEST POD", "IMBALANCE"}}
	for _, m := range s.Curve {
		p.rows = append(p.rows, []string{exactTime(m.Seconds), textui.Number(m.Pods), textui.Number(m.Connections),
			textui.Number(m.Hottest), strings.TrimSpace(fmt.Sprintf("%.0f%% %s", 100*m.Variation, bar(m.Variation)))})
	}
	p.notes = append(p.notes, fmt.Sprintf("Imbalance is the standard deviation of connections per pod, divided by the mean. "+
		"If proxies choose pods at random, the expected imbalance is about %.0f%%.", 100*s.Floor),
		fmt.Sprintf("The busiest istiod pod had up to %s connections, and up to %.1f times as many as the average pod. %s",
			textui.Number(s.Hottest), s.Skew, bearsText(s)))
	if s.Refused > 0 {
		text := fmt.Sprintf("Proxies retried %s connection attempts, because istiod's rate limit (PILOT_MAX_REQUESTS_PER_SECOND) was reached "+
			"or no istiod pod was ready.",
			textui.Number(s.Refused))
		if s.Connected != nil {
			text += " 99% of proxies were connected after " + exactTime(*s.Connected) + "."
		}
		p.notes = append(p.notes, text)
	}
	return p
}

func connectionsText(s *result.Simulated) string {
	if s.ConnectionsBefore == 0 || s.ConnectionsBefore == s.Connections {
		return count(s.Connections, "connection", "connections")
	}
	return fmt.Sprintf("%s (%s after the event)", count(s.ConnectionsBefore, "connection", "connections"), textui.Number(s.Connections))
}

func expiryText(s *result.Simulated) string {
	if s.ConnectionAge.Value == 0 {
		return "Connections never expire (" + originText(s.ConnectionAge) + ")."
	}
	return fmt.Sprintf("The maximum connection age is %s (%s), which causes %.1f reconnects per second.",
		ageText(s.ConnectionAge.Value), originText(s.ConnectionAge), s.Reconnects)
}

// scalingAdvice states how many pods a load increase needs. It is empty for other events.
func scalingAdvice(s *result.Simulated) string {
	switch e := s.Early; {
	case e != nil && e.Seconds > 0:
		return fmt.Sprintf("To prepare for the load increase, run %d istiod pods at least %s in advance.", e.Pods, exactTime(e.Seconds))
	case e != nil:
		return fmt.Sprintf("To prepare for the load increase, run %d istiod pods permanently, "+
			"because existing connections do not move to new pods.", e.Pods)
	case s.ConnectionsBefore == 0 || s.Connections <= s.ConnectionsBefore || s.After == 0:
		return ""
	case s.Hottest <= s.Comfortable:
		return count(s.After, "istiod pod is", "istiod pods are") + " enough for the load increase."
	}
	return "To prepare for the load increase, give istiod more memory or start more pods in advance."
}

// outageText is of an event that leaves no istiod.
func outageText(s *result.Simulated) string {
	switch {
	case s.After == 0:
		return "no istiod pods remain. Running proxies keep their last configuration, and new proxies cannot start."
	case s.Outage == 0:
		return ""
	case s.Connected == nil || s.Connections == 0:
		return fmt.Sprintf("istiod is down for %s", exactTime(s.Outage))
	}
	return fmt.Sprintf("istiod is down for %s, and 99%% of proxies reconnect within %s", exactTime(s.Outage), exactTime(*s.Connected))
}

func evenText(s *result.Simulated) string {
	switch {
	case s.Connections == 0:
		return "no proxies connect to this revision"
	case s.After == 0:
		return ""
	case s.Even != nil:
		return "connections are balanced after " + spanText(s.Even.First, s.Even.Last) + unusualText(s)
	case s.ConnectionAge.Value == 0:
		return "connections never rebalance because they do not expire" + unusualText(s)
	}
	return "connections do not rebalance" + unusualText(s)
}

// unusualText tells how many runs went another way than the median one; empty: none.
func unusualText(s *result.Simulated) string {
	switch e := s.Even; {
	case e == nil && s.Never == s.Runs:
		return ""
	case e == nil:
		return fmt.Sprintf(" (in %d of %d simulation runs)", s.Never, s.Runs)
	case e.Usual == s.Runs:
		return ""
	case e.Usual+s.Never == s.Runs:
		return fmt.Sprintf(" (in %d of %d simulation runs; in the other runs, connections never balance)", e.Usual, s.Runs)
	case s.Never == 0:
		return fmt.Sprintf(" (in %d of %d simulation runs; in the other runs, balancing takes up to %s)", e.Usual, s.Runs, timeText(e.Latest))
	default:
		return fmt.Sprintf(" (in %d of %d simulation runs; in the other runs, balancing takes up to %s when it finishes, "+
			"and it does not finish in %d of them)",
			e.Usual, s.Runs, timeText(e.Latest), s.Never)
	}
}

func spanText(from, to int) string {
	a, b := timeText(from), timeText(to)
	if a == b {
		return a
	}
	return a + " to " + b
}

// outgrownText warns of what the time alone does not tell.
func outgrownText(s *result.Simulated) string {
	if s.Outgrown == 0 && s.Hottest > s.Comfortable {
		return fmt.Sprintf("memory is tight: the busiest pod reaches %s connections, but only %s connections fit in 85%% of its memory",
			textui.Number(s.Hottest), textui.Number(s.Comfortable))
	}
	if s.Outgrown == 0 {
		return ""
	}
	return fmt.Sprintf("out of memory: the busiest pod reaches %s connections but has memory for only %s",
		textui.Number(s.Hottest), textui.Number(s.Bears))
}

// clauses has a semicolon between texts that are not empty.
func clauses(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(s string) bool { return s == "" }), "; ")
}

func podsText(s *result.Simulated) string {
	if s.After == s.Pods {
		return count(s.Pods, "pod", "pods")
	}
	return fmt.Sprintf("%d pods (%d after the event)", s.Pods, s.After)
}

func bearsText(s *result.Simulated) string {
	if s.Outgrown == 0 {
		return fmt.Sprintf("An istiod pod has enough memory for %s connections.", textui.Number(s.Bears))
	}
	return fmt.Sprintf("An istiod pod has memory for only %s connections, and the busiest pod had more than that for %s. "+
		"The resulting OOM kill is not simulated.",
		textui.Number(s.Bears), exactTime(s.Outgrown))
}

func timeText(seconds int) string {
	return duration.HumanDuration(time.Duration(seconds) * time.Second)
}

// exactTime formats a duration without rounding it, such as 10m30s or 1h.
func exactTime(seconds int) string {
	if seconds < 600 { // timeText rounds only longer durations
		return timeText(seconds)
	}
	text := (time.Duration(seconds) * time.Second).String()
	return strings.Replace(strings.Replace(text, "m0s", "m", 1), "h0m", "h", 1)
}

// bar shows a part, up to twice the whole.
func bar(part float64) string { return strings.Repeat("█", int(min(part, 2)*20+0.5)) }
