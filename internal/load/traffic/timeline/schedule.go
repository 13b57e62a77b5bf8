package timeline

import (
	"errors"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

// Schedule has the times at which a CronJob starts.
type Schedule struct {
	cron cron.Schedule
	zone *time.Location
}

// ParseSchedule reads a CronJob's schedule and timeZone with the parser that Kubernetes uses. The default time zone is UTC.
func ParseSchedule(text, timeZone string) (Schedule, error) {
	if strings.Contains(text, "TZ=") && !strings.Contains(text, " ") { // the parser would panic
		return Schedule{}, errors.New("the schedule has only a time zone")
	}
	zone, err := time.LoadLocation(timeZone)
	if err != nil {
		return Schedule{}, err
	}
	parsed, err := cron.ParseStandard(text)
	return Schedule{parsed, zone}, err
}

// firstFrom returns the first start at or after a time, or zero if there is none, as for February 30.
func (s Schedule) firstFrom(t time.Time) time.Time {
	return s.cron.Next(t.Add(-time.Second).In(s.zone))
}

// RunsIn reports whether a set includes a start.
func (s Schedule) RunsIn(set Set) bool {
	for _, one := range set.intervals {
		if next := s.firstFrom(time.Unix(one.start, 0)); !next.IsZero() && next.Unix() < one.end {
			return true
		}
	}
	return false
}

// RunsInAny reports whether every period of a length, from any midnight, includes a start.
func (s Schedule) RunsInAny(length time.Duration) bool {
	const leapYear = 2024
	for day := time.Date(leapYear, time.January, 1, 0, 0, 0, 0, time.UTC); day.Year() == leapYear; day = day.Add(Day) {
		if next := s.firstFrom(day); next.IsZero() || next.Sub(day) >= length {
			return false
		}
	}
	return true
}
