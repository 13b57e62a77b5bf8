// Package timeline represents the periods in which something was observed.
package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"
)

// Day is the resolution of saved traffic data.
const Day = 24 * time.Hour

// Week is the shortest period that includes weekly jobs.
const Week = 7 * Day

const daySeconds = int64(Day / time.Second)

// interval is in Unix seconds, and excludes its end.
type interval struct{ start, end int64 }

// Set is an immutable set of intervals. The zero value is empty.
type Set struct {
	intervals []interval // sorted, with a gap after each
	// daily is true if an interval is rounded out to whole days, each of which might have only one sample.
	daily bool
}

// Between returns the period from the first to the last time, inclusive.
func Between(first, last time.Time) Set {
	return Set{intervals: []interval{{first.Unix(), max(last.Unix(), first.Unix()+1)}}}
}

// Days returns the UTC days from that of the first time to that of the last.
func Days(first, last time.Time) Set {
	return Set{intervals: []interval{{first.Truncate(Day).Unix(), last.Truncate(Day).Unix() + daySeconds}}, daily: true}
}

// IsZero reports whether the set is empty.
func (s Set) IsZero() bool { return len(s.intervals) == 0 }

// Union returns the times that are in either set.
func (s Set) Union(other Set) Set {
	switch {
	case s.IsZero():
		return other
	case other.IsZero():
		return s
	}
	return Set{merge(slices.Concat(s.intervals, other.intervals)), s.daily || other.daily}
}

func merge(all []interval) []interval {
	slices.SortFunc(all, func(a, b interval) int { return cmp.Compare(a.start, b.start) })
	merged := all[:1]
	for _, next := range all[1:] {
		if last := &merged[len(merged)-1]; next.start <= last.end {
			last.end = max(last.end, next.end)
		} else {
			merged = append(merged, next)
		}
	}
	return merged
}

// Start returns the earliest time, or the zero time for an empty set.
func (s Set) Start() time.Time {
	if s.IsZero() {
		return time.Time{}
	}
	return time.Unix(s.intervals[0].start, 0)
}

// End returns the latest time, or the zero time for an empty set.
func (s Set) End() time.Time {
	if s.IsZero() {
		return time.Time{}
	}
	return time.Unix(s.intervals[len(s.intervals)-1].end, 0)
}

// Before returns the part of the set that precedes a time.
func (s Set) Before(end time.Time) Set {
	earlier := Set{daily: s.daily}
	for _, i := range s.intervals {
		if i.start < end.Unix() {
			earlier.intervals = append(earlier.intervals, interval{i.start, min(i.end, end.Unix())})
		}
	}
	return earlier
}

// DaysBefore sets bit n if the set overlaps the 24 hours that ended n days before a time.
func (s Set) DaysBefore(end time.Time) (days uint64) {
	const limit = 64
	for _, i := range s.intervals {
		if i.start >= end.Unix() {
			break
		}
		oldest := min((end.Unix()-i.start-1)/daySeconds, limit-1)
		for n := max(end.Unix()-i.end, 0) / daySeconds; n <= oldest; n++ {
			days |= 1 << n
		}
	}
	return days
}

// Overlaps reports whether the set includes some time from a start until before an end.
func (s Set) Overlaps(start, end time.Time) bool {
	i := sort.Search(len(s.intervals), func(i int) bool { return s.intervals[i].end > start.Unix() })
	return i < len(s.intervals) && s.intervals[i].start < end.Unix()
}

// After returns the part of the set from a time on.
func (s Set) After(start time.Time) Set {
	return s.Without(s.Before(start))
}

// Without returns the times that are not in another set.
func (s Set) Without(other Set) Set {
	rest := Set{daily: s.daily}
	for _, i := range s.intervals {
		for _, removed := range other.intervals {
			if removed.end <= i.start || removed.start >= i.end {
				continue
			}
			if removed.start > i.start {
				rest.intervals = append(rest.intervals, interval{i.start, removed.start})
			}
			i.start = removed.end
		}
		if i.start < i.end {
			rest.intervals = append(rest.intervals, i)
		}
	}
	return rest
}

// Intersect returns the times that are also in another set.
func (s Set) Intersect(other Set) Set { return s.Without(s.Without(other)) }

// HasEveryWeekday reports whether the set includes some time on each day of the week, in UTC.
func (s Set) HasEveryWeekday() bool {
	const daysPerWeek = 7
	weekdays := map[time.Weekday]bool{}
	for _, i := range s.intervals {
		day := time.Unix(i.start, 0).UTC().Truncate(Day)
		for ; day.Unix() < i.end && len(weekdays) < daysPerWeek; day = day.Add(Day) {
			weekdays[day.Weekday()] = true
		}
	}
	return len(weekdays) == daysPerWeek
}

// Length returns the total length of the intervals.
func (s Set) Length() time.Duration {
	var seconds int64
	for _, i := range s.intervals {
		seconds += i.end - i.start
	}
	return time.Unix(seconds, 0).Sub(time.Unix(0, 0)) // Sub cannot overflow
}

// Longest returns the length of the longest uninterrupted period.
func (s Set) Longest() (longest time.Duration) {
	for i := range s.intervals {
		longest = max(longest, Set{intervals: s.intervals[i : i+1]}.Length())
	}
	return longest
}

// Observed is like Length, but omits the oldest day of daily data. The observation might have begun in its last minute.
func (s Set) Observed() time.Duration {
	if s.daily {
		return max(s.Length()-Day, 0)
	}
	return s.Length()
}

// MarshalText writes the days as ISO 8601 dates and intervals, such as "2026-01-01/2026-01-09,2026-01-12".
func (s Set) MarshalText() ([]byte, error) {
	date := func(seconds int64) string { return time.Unix(seconds, 0).UTC().Format(time.DateOnly) }
	var parts []string
	for _, i := range s.intervals {
		parts = append(parts, strings.Join(slices.Compact([]string{date(i.start), date(i.end - 1)}), "/"))
	}
	return []byte(strings.Join(parts, ",")), nil
}

// UnmarshalText reads the format of MarshalText.
func (s *Set) UnmarshalText(text []byte) error {
	var all []interval
	for part := range strings.SplitSeq(string(text), ",") {
		from, to, isInterval := strings.Cut(strings.TrimSpace(part), "/")
		if !isInterval {
			to = from
		}
		first, firstErr := time.Parse(time.DateOnly, from)
		last, lastErr := time.Parse(time.DateOnly, to)
		if firstErr != nil || lastErr != nil || last.Before(first) {
			return fmt.Errorf("%.40q is not a date, or an interval such as 2026-01-01/2026-01-09", part)
		}
		all = append(all, Days(first, last).intervals...)
	}
	*s = Set{merge(all), true}
	return nil
}
