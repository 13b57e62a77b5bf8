package traffic

import (
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// History is like Activity, but has all dates of the data.
type History struct {
	// End is the end of the data.
	End                    time.Time
	Sent, Failed, Answered timeline.Set
	// Unknown are the days on which the traffic might have failed: the data lacks its responses, or its server's metrics.
	Unknown  timeline.Set
	Measured bool
	// Counted is false if the data has no counts, so that Sent has all days of the series.
	Counted bool
}

// History returns the results of a record's passthrough, black hole or plaintext traffic.
func (c *Coverage) History(r *Record) History {
	h := historyOf(r, c.end)
	if !r.DestinationOnly {
		return h
	}
	var reported timeline.Set
	for i := range r.sightings {
		for _, server := range c.reportersOf(r, &r.sightings[i]) {
			namespace, _, _ := strings.Cut(server, "/")
			if !c.unlisted[namespace] {
				reported = reported.Union(c.periods[coverageKey{metricsFormat, server}].in("").dates)
			}
		}
	}
	h.Unknown = spanOf(reported).Without(reported)
	return h
}

// historyOf has no days for other traffic, or for data without dates.
func historyOf(r *Record, end time.Time) History {
	h := History{End: end}
	if !r.Passthrough && !r.DestinationOnly {
		return h
	}
	type key struct {
		kind     savedtraffic.Activity
		protocol protocol
	}
	var present, measured timeline.Set
	days := map[key]timeline.Set{}
	for i := range r.sightings {
		seen := &r.sightings[i]
		if seen.activity != "" {
			k := key{seen.activity, seen.protocol}
			days[k] = days[k].Union(seen.period.dates)
		} else if seen.source.format == metricsFormat {
			present = present.Union(seen.period.dates)
		}
	}
	for _, p := range []protocol{unknownProtocol, httpProtocol, tcpProtocol} {
		answered := days[key{savedtraffic.Answered, p}]
		sent := days[key{savedtraffic.Sent, p}]
		if sent.IsZero() { // the store might have only the bytes that the client received
			sent = answered
		}
		unanswered := sent.Intersect(days[key{savedtraffic.Measured, p}]).Without(answered)
		h.Sent = h.Sent.Union(sent)
		h.Answered = h.Answered.Union(answered)
		h.Failed = h.Failed.Union(unanswered).Union(days[key{savedtraffic.Denied, p}])
		measured = measured.Union(days[key{savedtraffic.Measured, p}])
	}
	h.Measured = !measured.IsZero()
	h.Counted = h.Measured || !h.Sent.IsZero()
	switch {
	case !h.Counted:
		h.Sent = present
	case r.blackHole:
		h.Failed = h.Sent
		h.Measured = true
	case h.Measured:
		h.Unknown = h.Sent.Union(present.Before(measured.Start())).Without(measured)
	}
	return h
}

// ScrapedDays returns the days on which the metrics include a proxy's workload, and any proxy of its namespace.
func (c *Coverage) ScrapedDays(p *mesh.Proxy) (workload, namespace timeline.Set) {
	days := c.metricDaysOf(p, question{anyProtocol: true})
	if c.unlisted[p.Namespace] { // an idle proxy has no series
		return days.namespace.dates.After(days.own.dates.Start()), days.namespace.dates
	}
	return days.own.dates, days.namespace.dates
}
