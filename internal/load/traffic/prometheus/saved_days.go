package prometheus

import (
	"context"
	"math/bits"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

const allDays daySet = 1<<TrafficDays - 1

// savedDays has the series of a saved file, in the form of trafficReader.series.
type savedDays map[*subject]map[string]daySet

func (r *trafficReader) loadSaved() savedDays {
	saved := savedDays{calls: {}, scrapedProxies: {}, activity: {}, growth: {}}
	if r.Saved == nil || r.Saved.FormatVersion < savedtraffic.Version || r.Saved.SomeClients != r.selector.selectsClients() {
		return saved // other queries wrote the file
	}
	end := timeline.Days(r.now, r.now).End()
	for _, s := range r.Saved.Proxies {
		saved[scrapedProxies][string(s.Metric)] |= daySet(s.Days.DaysBefore(end))
	}
	for _, s := range r.Saved.Data.Result {
		of := calls
		if labels, err := s.Labels(); err == nil && labels[savedtraffic.ActivityLabel] != "" {
			of = activity
			if labels[savedtraffic.ActivityLabel] == string(savedtraffic.Grew) {
				of = growth
			}
		}
		saved[of][string(s.Metric)] |= daySet(s.Days.DaysBefore(end))
	}
	return saved
}

// complete returns the days that need no query, and those of them that are queried anyway, to confirm that the file is from this store.
// A saved day ended at another time of day, so it is complete only between two others.
func (s savedDays) complete() (days, samples daySet) {
	var present daySet
	for _, of := range []*subject{calls, scrapedProxies} {
		for _, on := range s[of] {
			present |= on
		}
	}
	if present == 0 {
		return 0, 0
	}
	// The store had nothing before the file's first day.
	first := bits.Len64(uint64(present)) - 1
	present |= ^daySet(0) << first
	days = present & (present << 1) & (present >> 1) & allDays
	newest := days & -days
	return days, days & (newest | 1<<(first+2))
}

// explains reports whether the file has every call and proxy that the store returned for some days, on about the same date.
func (s savedDays) explains(read map[*subject]map[string]daySet, days daySet) bool {
	for _, of := range []*subject{calls, scrapedProxies} {
		for labels, on := range read[of] {
			saved := s[of][labels]
			if on&days&^(saved|saved<<1|saved>>1) != 0 {
				return false
			}
		}
	}
	return true
}

// readEarlierDays reads all days but the last. It takes the complete days of the saved file instead, unless the store
// has series that the file lacks, as with another server or selector. It returns the number of days that it took.
func (r *trafficReader) readEarlierDays(ctx context.Context, plan []slice) (reused int, err error) {
	saved := r.loadSaved()
	complete, samples := saved.complete()
	skipped := complete &^ samples
	if err := r.readDays(ctx, allDays&^1&^skipped, plan); err != nil {
		return 0, err
	}
	if !saved.explains(r.series, samples) {
		return 0, r.readDays(ctx, skipped, plan)
	}
	for of, series := range saved {
		for labels, on := range series {
			if on&skipped != 0 {
				r.series[of][labels] |= on & skipped
			}
		}
	}
	return bits.OnesCount64(uint64(skipped)), nil
}
