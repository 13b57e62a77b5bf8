package traffic

import (
	"slices"
	"time"
)

// expiredAdvice explains result.DataExpired.
const expiredAdvice = "The saved traffic data has expired, so it cannot show that a host is unused."

// EndOf returns the end of the data in a file, or the zero time if the file has no dates.
func (s *Seen) EndOf(file string) (end time.Time) {
	extend := func(from *source, observed period) {
		if last := observed.dates.End(); from.File == file && last.After(end) {
			end = last
		}
	}
	for _, from := range s.sources {
		extend(from, from.period)
	}
	for i := range s.records {
		for _, seen := range s.records[i].sightings {
			extend(seen.source, seen.period)
		}
	}
	return end
}

// Expire marks a file as too old to show that a request is unused. Its records still show what is in use. Call it before Attribute.
func (s *Seen) Expire(file string) {
	for _, from := range s.sources {
		from.expired = from.expired || from.File == file
	}
	s.coverage = nil
}

// ExpireBefore expires the dated metrics or logs if all files of that format end before a time. Newer files extend older ones.
// It reports whether it has expired any.
func (s *Seen) ExpireBefore(limit time.Time) (found bool) {
	ends := map[string]time.Time{}
	isCurrent := map[format]bool{}
	for _, from := range s.sources {
		if _, known := ends[from.File]; !known {
			ends[from.File] = s.EndOf(from.File)
		}
		isCurrent[from.format] = isCurrent[from.format] || !from.expired && !ends[from.File].Before(limit)
	}
	for _, from := range s.sources {
		if !from.expired && !ends[from.File].IsZero() && !isCurrent[from.format] {
			s.Expire(from.File)
			found = true
		}
	}
	return found
}

// Expired reports whether a file has expired, and neither current metrics nor a list of all calls replace it. It is false for nil.
func (s *Seen) Expired() bool {
	isExpired := func(from *source) bool { return from.expired }
	hasCurrentMetrics := func(from *source) bool { return from.format == metricsFormat && !from.expired }
	return s != nil && slices.ContainsFunc(s.sources, isExpired) && !slices.ContainsFunc(s.sources, hasCurrentMetrics) && !s.listsAll()
}

// listsAll reports whether a CSV file states all traffic. Beside metrics, such a file speaks only for the clients that it names.
func (s *Seen) listsAll() bool { return s.hasFormat(csvFormat) && !s.hasFormat(metricsFormat) }
