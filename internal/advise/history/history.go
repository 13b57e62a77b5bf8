// Package history analyzes exported istiod metrics for outages, restarts, unbalanced connections,
// CPU throttling and memory pressure.
package history

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Settings are what the series do not tell, perhaps: zero where it is not known.
type Settings struct {
	ConnectionAge result.Figure // as in result.Settings
	CPU           float64       // processors that a pod may use
	Memory        int64         // bytes that a pod may use
}

// history is a report on its way.
type history struct {
	out      result.History
	settings Settings
	pods     []*pod
	istiods  [][]*pod // the same, by the Deployment that they are of
	first    int64    // time of the first point of all
	last     int64
	step     int64 // from one value of a pod's connections to the next
}

// Of reads the series of sources. The error says that none was usable.
func Of(sources []Source, s Settings) (*result.History, error) {
	list := take(sources)
	h := &history{settings: s, pods: podsOf(list), first: math.MaxInt64}
	h.step = stepOf(h.pods)
	h.out = result.History{APIVersion: result.APIVersion, Kind: result.KindHistoryReport, ConnectionAge: s.ConnectionAge, Quarters: []result.Quarter{}, Assumed: zones(sources), Taken: account(list), Gaps: []result.Gap{}}
	if len(h.pods) == 0 {
		return &h.out, errors.New("none of the supplied time series can be analyzed")
	}
	for _, p := range h.pods {
		for _, t := range p.tracks {
			if len(t) > 0 {
				h.first, h.last = min(h.first, t[0].Time), max(h.last, t[len(t)-1].Time)
			}
		}
	}
	h.out.From, h.out.To = moment(h.first), moment(h.last)
	if (h.last-h.first)/quarter > mostQuarters {
		return &h.out, fmt.Errorf("the series span more than a year (%s to %s); export a shorter period",
			h.out.From.Format(time.DateOnly), h.out.To.Format(time.DateOnly))
	}
	for _, src := range sources {
		for _, text := range src.Notes {
			h.gap(src.Name + ": " + text)
		}
	}
	h.empty()
	h.silences()
	h.istiods = byIstiod(h.pods)
	h.outage()
	h.restarts()
	h.skew()
	h.throttling()
	h.starting()
	h.used()
	h.killed()
	h.growth()
	h.quarters()
	h.missing()
	return &h.out, nil
}

func (h *history) gap(text string) {
	h.out.Gaps = append(h.out.Gaps, result.Gap{Kind: result.Assumed, Counted: true, Text: text})
}

// missing tells what was not judged for want of series.
func (h *history) missing() {
	for _, m := range []struct {
		absent bool
		text   string
	}{
		{h.out.Skew == nil, "proxy connections were not analyzed, because --series has no per-pod pilot_xds metric"},
		{h.out.Throttling == nil && h.out.Processors == nil && h.out.Starting == nil,
			"CPU was not analyzed, because --series has no per-pod CPU throttling metric"},
		{h.out.Memory == nil && h.out.Killed == nil, "memory was not analyzed, because --series has no per-pod memory metric"},
	} {
		if m.absent {
			h.out.Gaps = append(h.out.Gaps, result.Gap{Kind: result.Unread, Text: m.text})
		}
	}
}

// mostQuarters bounds what is told apart, to a year.
const mostQuarters = 366 * 24 * 4

func moment(ms int64) time.Time { return time.UnixMilli(ms).UTC() }

// times are all at which the pods have a value of what.
func (h *history) times(what string) []int64 {
	var out []int64
	for _, p := range h.pods {
		for _, at := range p.tracks[what] {
			out = append(out, at.Time)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
