package report

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// History writes the connection, CPU and memory problems found in exported metrics, and a timeline.
func History(out io.Writer, h *result.History, o ScopeOptions) error {
	return printParts(out, historyParts(h, o.All), h.Gaps, o)
}

// HistoryMarkdown writes the same for a page.
func HistoryMarkdown(out io.Writer, h *result.History, all bool) error {
	w := &errWriter{w: out}
	w.markdown(historyParts(h, all))
	w.markdownGaps(h.Gaps)
	return w.err
}

func historyParts(h *result.History, all bool) []part {
	list := []part{judged(h), quarters(h, all), takenSeries(h.Taken)}
	return slices.DeleteFunc(list, func(p part) bool { return len(p.rows[0]) == 1 }) // quarters of which nothing is known
}

// clock shows times of a history, with the day where there are several.
func clock(h *result.History, t time.Time) string {
	if h.To.Sub(h.From) > 20*time.Hour {
		return t.Format("Jan 2 15:04")
	}
	return t.Format("15:04")
}

// mostQuarters is how many are shown if not all are asked for.
const mostQuarters = 16

// quarters shows those that tell something, if there are many, and what was measured in any.
func quarters(h *result.History, all bool) part {
	p := part{
		title: "Timeline (15-minute intervals)",
		rows:  [][]string{{"FROM", "PODS", "CONNECTIONS", "IMBALANCE", "EXPIRED", "FORCED", "PODS STOPPED", "THROTTLED", "MEMORY"}},
	}
	least := 0.0 // of what happened in a quarter that is shown
	if !all && len(h.Quarters) > mostQuarters {
		list := make([]float64, len(h.Quarters))
		for i := range list {
			list[i] = happened(&h.Quarters[i])
		}
		slices.Sort(list)
		least = max(list[len(list)-mostQuarters], math.SmallestNonzeroFloat64)
	}
	left := 0
	for i := range h.Quarters {
		if q := &h.Quarters[i]; happened(q) >= least && (all || len(p.rows) <= mostQuarters) || i == len(h.Quarters)-1 {
			p.rows = append(p.rows, quarterRow(h, q))
		} else {
			left++
		}
	}
	p.rows = measured(p.rows)
	if left > 0 {
		p.notes = append(p.notes, count(left, "quieter interval", "quieter intervals")+" omitted (use --all to list).")
	}
	if h.Skew != nil {
		p.notes = append(p.notes, fmt.Sprintf("The EXPIRED column counts proxies that reconnected because they reached istiod's maximum "+
			"connection age of %s (%s: %s). The FORCED column counts all other "+
			"disconnects.", ageText(h.ConnectionAge.Value), h.ConnectionAge.From, h.ConnectionAge.Text))
	}
	return p
}

// happened weighs a quarter of an hour: the part of connections that were forced to move, or of
// periods that were throttled.
func happened(q *result.Quarter) float64 {
	out := 0.0
	if c := q.Connections; c != nil {
		out = float64(c.Forced) / float64(max(c.Number, 1))
	}
	if q.Throttled != nil && *q.Throttled >= result.MuchThrottled {
		out = max(out, *q.Throttled)
	}
	return out
}

// unmeasured stands where there is no value.
const unmeasured = "-"

func quarterRow(h *result.History, q *result.Quarter) []string {
	row := []string{clock(h, q.From)}
	if c := q.Connections; c != nil {
		seen := func(n int) string {
			switch {
			case h.Hidden == nil || !q.From.Before(h.Hidden.To):
				return fmt.Sprint(n)
			case n == 0:
				return "?"
			}
			return fmt.Sprintf("%d or more", n)
		}
		row = append(row, fmt.Sprint(c.Pods), fmt.Sprint(c.Number), percentText(c.Variation), fmt.Sprint(c.ByAge), seen(c.Forced), seen(c.Ended))
	} else {
		row = append(row, slices.Repeat([]string{unmeasured}, 6)...)
	}
	part, memory := unmeasured, unmeasured
	if q.Throttled != nil {
		part = percentText(*q.Throttled)
	}
	if q.Memory != nil {
		memory = memoryText(*q.Memory)
	}
	return append(row, part, memory)
}

// measured leaves out columns of a table without any value.
func measured(rows [][]string) [][]string {
	out := make([][]string, len(rows))
	for column := range rows[0] {
		if !slices.ContainsFunc(rows[1:], func(row []string) bool { return row[column] != unmeasured }) {
			continue
		}
		for i, row := range rows {
			out[i] = append(out[i], row[column])
		}
	}
	return out
}

// unusedFiles tells of files of which no series was used, with the first reason.
func unusedFiles(list []result.Taken) []string {
	var out []string
	for i, t := range list {
		same := func(other result.Taken) bool { return other.File == t.File }
		used := slices.ContainsFunc(list, func(other result.Taken) bool { return same(other) && other.Why == "" })
		if !used && slices.IndexFunc(list, same) == i {
			out = append(out, fmt.Sprintf("Skipped %s: %s", t.File, t.Why))
		}
	}
	return out
}

func takenSeries(list []result.Taken) part {
	p := part{title: "Input series", rows: [][]string{{"USED AS", "SERIES", "METRIC", "FILE"}}}
	unused := map[[2]string][]string{} // metrics by file and reason
	var reasons [][2]string
	for _, t := range list {
		metric := cmp.Or(t.Metric, "(unnamed)")
		if t.Why != "" {
			reason := [2]string{t.File, t.Why}
			if unused[reason] == nil {
				reasons = append(reasons, reason)
			}
			unused[reason] = append(unused[reason], metric)
		}
		if t.As != "" {
			p.notes = append(p.notes, fmt.Sprintf("Values in %s are treated as %s", t.File, t.As))
		}
		p.rows = append(p.rows, []string{cmp.Or(t.For, "not used"), fmt.Sprint(t.Count), metric, t.File})
	}
	for _, r := range reasons {
		p.notes = append(p.notes, fmt.Sprintf("Skipped %s in %s: %s", strings.Join(unused[r], ", "), r[0], r[1]))
	}
	return p
}
