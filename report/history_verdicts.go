package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
)

// nearLimit is the part of processors or memory from which on they are nearly used up.
const nearLimit = 0.85

// finding is what the series tell of one thing, and when it was worst.
type finding struct {
	of           string
	verdict      string
	wrong        bool
	inconclusive bool // the series do not support a verdict
	at           time.Time
	to           time.Time // it lasted until then; zero: a moment, or seen says it
	seen         string
	explain      []string
}

// judged begins with a time without istiod, then has all in the order in which it was worst.
func judged(h *result.History) part {
	list := []finding{}
	if h.Ended != nil {
		list = append(list, ended(h, h.Ended))
	}
	if h.Skew != nil {
		list = append(list, skewed(h, h.Skew))
	}
	if h.Throttling != nil {
		list = append(list, throttled(h.Throttling))
	} else if h.Processors != nil {
		list = append(list, busy(h.Processors))
	}
	if h.Killed != nil {
		list = append(list, killed(h.Killed, h.Memory))
	} else if h.Memory != nil {
		list = append(list, filled(h, h.Memory))
	}
	if g := h.Growth; g != nil {
		list = append(list, grown(g))
	}
	if h.Restarts != nil {
		list = append(list, restarted(h, h.Restarts))
	} else if u := h.Hidden; u != nil {
		list = append(list, finding{
			of: "restarts", verdict: "unknown", inconclusive: true, at: u.From,
			seen: "until " + clock(h, u.To) + ", the metric samples are too far apart to show whether istiod restarted or its " +
				"connections expired",
			explain: []string{"To detect restarts, export the connections metric with a one-minute step, or add --series restarts=FILE."},
		})
	}
	if s := h.Starting; s != nil && (h.Throttling == nil || h.Throttling.Part < result.MuchThrottled) {
		list = append(list, started(h, s))
	}
	slices.SortStableFunc(list, func(a, b finding) int { return a.at.Compare(b.at) })
	if o := h.Outage; o != nil {
		f := finding{of: "istiod", verdict: "down", wrong: true, at: o.From, to: o.To, seen: "no pod had connections until " + clock(h, o.To)}
		if all := h.Outages; all != nil && all.Times > 1 {
			f.seen += fmt.Sprintf("; %d outages lasted %s in total", all.Times, timeText(all.Seconds))
		}
		list = slices.Insert(list, 0, f)
	}
	if u := h.Unknown; u != nil {
		f := finding{of: "istiod", verdict: "down or not scraped", wrong: true, at: u.From, to: u.To,
			seen:    "no connection samples until " + clock(h, u.To),
			explain: []string{"To check whether the istiod containers restarted, add --series memory=FILE or --series restarts=FILE."}}
		switch {
		case h.Unscraped:
			f.verdict, f.inconclusive = "not scraped", true
			f.explain = []string{"Memory or restart metrics show that the containers kept running."}
		case h.Memory != nil || h.Restarts != nil:
			f.explain = []string{"The metrics show no container restart, so istiod may have kept running while Prometheus failed to scrape it."}
		}
		list = slices.Insert(list, 0, f)
	}
	p := part{rows: [][]string{{"TIME", "SUBJECT", "RESULT", "EVIDENCE"}}}
	var wrong, fine []string
	for _, v := range list {
		if v.wrong {
			when := clock(h, v.at)
			if !v.to.IsZero() {
				when += " to " + clock(h, v.to)
			}
			wrong = append(wrong, fmt.Sprintf("%s %s (%s)", v.of, v.verdict, when))
		} else {
			fine = append(fine, v.of+" "+v.verdict)
		}
		p.rows = append(p.rows, []string{clock(h, v.at), v.of, v.verdict, v.seen})
		p.notes = append(p.notes, v.explain...)
	}
	answer := strings.Join(wrong, ", ")
	if len(wrong) == 0 {
		answer = "no problems found: " + strings.Join(append(fine, unjudged(h)...), ", ")
	}
	if !slices.ContainsFunc(list, func(f finding) bool { return !f.inconclusive }) {
		answer = "NOTHING ANALYZED. Use --series to supply at least one per-pod metric: connections, CPU throttling, " +
			"memory with its limit, or CPU with its limit."
	}
	p.texts = append([]string{fmt.Sprintf("istiod, %s to %s UTC: %s", h.From.Format("2006-01-02 15:04"), clock(h, h.To), answer)}, unusedFiles(h.Taken)...)
	p.assume(h.Assumed)
	return p
}

// unjudged is what has no series.
func unjudged(h *result.History) []string {
	var out []string
	if h.Skew == nil {
		out = append(out, "connections not analyzed")
	}
	if h.Throttling == nil && h.Processors == nil {
		out = append(out, "CPU not analyzed")
	}
	if h.Memory == nil {
		out = append(out, "memory not analyzed")
	}
	return out
}

func ended(h *result.History, e *result.Ended) finding {
	f := finding{of: count(e.Pods, "pod", "pods"), verdict: "stopped",
		wrong: true, at: e.From, seen: fmt.Sprintf("%d connections were lost simultaneously", e.Connections)}
	if from, to := clock(h, e.From), clock(h, e.To); from != to {
		f.seen = fmt.Sprintf("%d connections were lost in the period ending at %s", e.Connections, to)
	}
	if e.Times > e.Pods {
		f.seen += fmt.Sprintf(" in %d incidents", e.Times)
	}
	if e.AllTimes > e.Times {
		f.seen += fmt.Sprintf("; over the entire exported period, this happened %d times on %s", e.AllTimes, count(e.AllPods, "pod", "pods"))
	}
	switch {
	case e.Alive == 0:
		return f
	case e.Alive < e.Pods:
		f.verdict = "stopped or lost nearly all connections"
	default:
		f.verdict = "lost nearly all connections"
	}
	f.explain = []string{"To check for restarts and OOM kills, run: kubectl describe pod " + shell.Quote(e.Pod)}
	return f
}

func restarted(h *result.History, r *result.Restarts) finding {
	if r.Times == 0 {
		return finding{of: "containers", verdict: "did not restart", at: h.From, seen: "the metrics show no change in restart count " +
			"or start time"}
	}
	return finding{of: count(r.Pods, "pod", "pods"), verdict: fmt.Sprintf("restarted %s", count(r.Times, "time", "times")), wrong: true,
		at: r.From, seen: r.Pod + " restarted most often; the last restart was at " + clock(h, r.To)}
}

// started tells of pods that are not judged by their processors. With several after each other
// nobody knows how istiod was in the meantime.
func started(h *result.History, s *result.Starting) finding {
	return finding{of: "CPU", verdict: "not analyzed", inconclusive: true, at: s.From, to: s.To, wrong: s.To.Sub(s.From) >= 5*time.Minute,
		seen: fmt.Sprintf("until %s, istiod pods were heavily throttled (in up to %s of CPU periods), "+
			"but only during their first five minutes after startup",
			clock(h, s.To), percentText(s.Part))}
}

func skewed(h *result.History, s *result.Skew) finding {
	w := &s.Worst
	if w.Pods == 1 && s.Now.Pods == 1 {
		return finding{of: "connections", verdict: "not compared",
			inconclusive: true, at: w.Time, seen: fmt.Sprintf("%s had %d connections; the exported "+
				"metrics include no other pod", w.Fullest, w.Most),
			explain: []string{"To include all pods, add by (pod) to the query's aggregation. In Grafana, " +
				"select \"Series joined by time\"."}}
	}
	f := finding{of: "connections",
		verdict: evenness(w), wrong: w.Uneven, at: w.Time, seen: fmt.Sprintf("%s had %d of %d connections, %.1f times the average across %s",
			w.Fullest, w.Most, w.Connections, float64(w.Most*w.Pods)/float64(max(w.Connections, 1)), count(w.Pods, "pod", "pods"))}
	if u := s.Uneven; u != nil {
		f.seen += fmt.Sprintf("; unbalanced from %s to %s", clock(h, u.From), clock(h, u.To))
	}
	f.explain = []string{fmt.Sprintf("At the end of the period (%s), proxy connections were %s. "+
		"The number of connections varied by %s across %s. For comparison, the expected variation is %s if each proxy picks a pod at random. "+
		"%s had %d of %d connections.",
		clock(h, s.Now.Time), evenness(&s.Now),
		percentText(s.Now.Variation), count(s.Now.Pods, "pod", "pods"), percentText(s.Now.Floor), s.Now.Fullest, s.Now.Most, s.Now.Connections)}
	return f
}

func evenness(s *result.Spread) string {
	if s.Uneven {
		return "unbalanced"
	}
	return "balanced"
}

func throttled(t *result.Throttling) finding {
	v := finding{of: "CPU", verdict: "sufficient",
		at: t.Time, seen: fmt.Sprintf("%s was throttled in %s of CPU periods", t.Pod, percentText(t.Part))}
	if t.Part >= result.MuchThrottled {
		v.verdict, v.wrong = "throttled", true
	}
	switch {
	case t.Use > 0 && t.Limit > 0:
		v.seen += fmt.Sprintf(" and used %s of its %.3g CPU limit", percentText(t.Use/t.Limit), t.Limit)
	case t.Use > 0:
		v.seen += fmt.Sprintf(" and used %.2g CPUs; its limit is unknown", t.Use)
	}
	if q := t.Quota; q != nil {
		v.explain = append(v.explain, fmt.Sprintf("The throttling metrics indicate that the effective CPU limit of %s is between %.2f and "+
			"%.2f CPUs.", t.Pod, q[0], q[1]))
	}
	if t.Part >= 0.1 && t.Limit > 0 && t.Use > 0 && t.Use < nearLimit*t.Limit {
		v.explain = append(v.explain, "Throttling can occur while average usage is below the limit. "+
			"Linux enforces the CPU limit in 100 ms periods, and a single istiod push can use up the quota of a period.")
	}
	return v
}

// busy judges processors by their use alone, which hides much: pushes are short.
func busy(p *result.Processors) finding {
	v := finding{of: "CPU", verdict: "not analyzed", inconclusive: true, at: p.Time, seen: fmt.Sprintf("%s used %.2g CPUs", p.Pod, p.Used)}
	if p.Limit == 0 {
		v.seen += "; the CPU limit and throttling are unknown"
		return v
	}
	v.seen += fmt.Sprintf(" of %.3g", p.Limit)
	if p.Used > nearLimit*p.Limit {
		v.verdict, v.wrong, v.inconclusive = "near limit", true, false
		return v
	}
	v.seen += "; add --series throttled=FILE to check for throttling"
	return v
}

// killed tells of memory what Kubernetes says: between two values it may have been any.
func killed(k *result.Killed, m *result.Memory) finding {
	f := finding{of: "memory", verdict: "exhausted",
		wrong: true, at: k.Time, seen: fmt.Sprintf("%s OOM-killed, starting with %s", count(k.Pods, "pod was", "pods were"), k.Pod)}
	if m != nil {
		f.seen += fmt.Sprintf("; the highest memory sample was %s", memoryText(m.Used))
	}
	return f
}

// grown is of memory that connections do not explain.
func grown(g *result.MemoryGrowth) finding {
	f := finding{of: "memory", verdict: "growing", wrong: true, at: g.From, to: g.To,
		seen: fmt.Sprintf("the memory of %s started at %s and grew by %s while its connection count stayed constant",
			g.Pod, memoryText(g.Least), memoryText(g.Bytes)),
		explain: []string{"Either istiod is leaking memory or the mesh grew. Run capacity fit --series to measure the growth per hour."}}
	if g.Full > 0 {
		f.seen += "; at this rate the pod reaches its memory limit in " + timeText(g.Full)
	}
	return f
}

func filled(h *result.History, m *result.Memory) finding {
	v := finding{of: "memory", verdict: "sufficient", at: m.Time, seen: m.Pod + " used " + memoryText(m.Used)}
	if m.Limit == 0 {
		v.verdict, v.inconclusive = "not analyzed", true
		v.seen += "; its limit is unknown"
		return v
	}
	v.seen += " of " + memoryText(m.Limit)
	if float64(m.Used) > nearLimit*float64(m.Limit) {
		v.verdict, v.wrong = "near limit", true
	} else if r, e := h.Restarts, h.Ended; r != nil && r.Times > 0 || r == nil && e != nil && e.Alive > 0 {
		v.verdict, v.inconclusive = "unknown", true
		v.explain = []string{"The containers that restarted may have run out of memory between two metric samples. " +
			"To check for OOM kills, add --series oom-killed=FILE."}
	}
	return v
}

func percentText(part float64) string { return fmt.Sprintf("%.0f%%", 100*part) }
