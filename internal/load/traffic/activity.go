package traffic

import (
	"math"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// Days has bit n set for the 24 hours that ended n days before the end of the data.
type Days uint64

// Activity shows when the counters of passthrough, black hole or plaintext traffic grew.
// A series alone does not show that, because it lasts as long as its pod.
type Activity struct {
	// Sent are the days with new requests or connections. If the data has no counts, they are all days of the series.
	Sent Days
	// Failed are the days on which all of them went to the black hole or got no response, or on which a server denied one.
	Failed Days
	// Measured is true if the data has the byte counts or status codes that Failed needs.
	Measured bool
}

// activityOf is zero for other traffic, and for data without dates.
func activityOf(r *Record, end time.Time) Activity {
	h := historyOf(r, end)
	return Activity{Sent: Days(h.Sent.DaysBefore(end)), Failed: Days(h.Failed.DaysBefore(end)), Measured: h.Measured}
}

// lastPassthrough returns Use.End, Use.Quiet and Use.Answered for a record with dates.
func (c *Coverage) lastPassthrough(r *Record) (end time.Time, quiet time.Duration, isAnswered bool) {
	var logged, answered timeline.Set
	days := map[savedtraffic.Activity]timeline.Set{}
	for i := range r.sightings {
		seen := &r.sightings[i]
		if seen.source.format == logFormat {
			logged = logged.Union(seen.period.dates)
		} else {
			days[seen.activity] = days[seen.activity].Union(seen.period.dates)
		}
		if seen.response == responded || seen.activity == savedtraffic.Answered {
			answered = answered.Union(seen.period.dates)
		}
	}
	series := days[""]
	// Without counts, the traffic can have continued for as long as its series.
	sent := days[savedtraffic.Sent].Union(days[savedtraffic.Answered]).Union(series.Without(days[savedtraffic.Measured]))
	quiet = math.MaxInt64
	switch {
	case !sent.IsZero():
		end = sent.End()
		quiet = c.end.Sub(end)
	case !series.IsZero():
		end = series.Start()
		quiet = c.end.Sub(end)
	case logged.IsZero():
		quiet = 0
	}
	if !logged.IsZero() {
		quiet = min(quiet, c.endOfLogs().Sub(logged.End()))
	}
	if logged.End().After(end) {
		end = logged.End()
	}
	isAnswered = !r.blackHole && !answered.IsZero() && sent.Union(logged).End().Sub(answered.End()) < timeline.Day
	return end, max(quiet, 0), isAnswered
}

// endOfLogs is the end of the data, for the age of a log line. The last day of the metrics might just have begun.
func (c *Coverage) endOfLogs() time.Time {
	end := c.end.Add(-timeline.Day)
	for _, file := range c.seen.sources {
		if last := file.period.dates.End(); file.format == logFormat && last.After(end) {
			end = last
		}
	}
	return end
}
