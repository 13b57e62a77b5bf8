package suggest

import (
	"slices"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// failure is the latest series of days on which some traffic failed. The zero value means that it never did.
type failure struct {
	age  time.Duration // since its first day
	idle time.Duration // since its last day
	// continues is true if the data does not show that it has stopped.
	continues bool
	// recurs is true if it comes back at least weekly, and is not overdue.
	recurs bool
	// beganInData is false if it might have begun before the data.
	beganInData bool
	// followsSidecar is true unless the data shows it before the client's first Sidecar.
	followsSidecar bool
	// since is the date on which it began, which can precede this series of days. It is empty unless beganInData is true.
	since string
}

// clientDays is what the data shows about the past of a client.
type clientDays struct {
	// observed are the days on which a failure would have been recorded. They include the days before the client existed.
	observed timeline.Set
	// inherited are the failures of the workloads that it might have replaced.
	inherited timeline.Set
	// alwaysRuns is true if a day without its metrics is a gap in the data.
	alwaysRuns bool
	// firstSidecar is the time at which the first Sidecar for it was created, in Unix seconds. It is 0 if that is unknown.
	firstSidecar int64
}

func (s *signFinder) daysOf(t *target, c *client) clientDays {
	own, namespace := s.dependencies.Coverage().ScrapedDays(c.samples[0])
	days := clientDays{observed: own.Union(namespace), alwaysRuns: len(c.proxies) > 0 && !c.isBatch(), firstSidecar: t.firstSidecar(c)}
	if own.IsZero() {
		return days
	}
	if days.alwaysRuns {
		days.observed = own.Union(namespace.Before(own.Start()))
	}
	for _, failed := range s.formerFailures[c.namespace] {
		if failed.End().Sub(own.Start()) <= timeline.Week { // the two can run side by side during a migration
			days.inherited = days.inherited.Union(failed.Before(own.Start()))
		}
	}
	return days
}

// firstSidecar includes the Sidecars that applied to a client before a more specific one did.
func (t *target) firstSidecar(c *client) int64 {
	if t.applied == nil {
		return 0
	}
	view := c.samples[0].View
	first := t.applied.Created
	for _, s := range view.Sidecars {
		selector := s.Spec.GetWorkloadSelector().GetLabels()
		isMeshWide := s.Namespace == view.RootNamespace && len(selector) == 0
		if isMeshWide || s.Namespace == c.namespace && c.samples[0].Labels.Include(selector) {
			first = min(first, s.Created)
		}
	}
	return first
}

// latestFailure interprets the history of traffic that a client sends, or might send.
func (d clientDays) latestFailure(h traffic.History) failure {
	if h.Failed.Before(h.End).IsZero() {
		return failure{}
	}
	all := d.resultsOf(h)
	untilFailure := all.untilLastFailure()
	if untilFailure == "" {
		return failure{}
	}
	idleDays := len(all) - len(untilFailure)
	daysSinceSidecar := (h.End.Unix() - d.firstSidecar + secondsPerDay - 1) / secondsPerDay
	daysBeforeSidecar := len(all) - int(daysSinceSidecar)
	f := failure{
		age:            time.Duration(len(all)-untilFailure.runStart()) * timeline.Day,
		idle:           time.Duration(idleDays) * timeline.Day,
		continues:      idleDays == 0 || d.alwaysRuns && !strings.ContainsRune(string(all[len(untilFailure):]), clearDay),
		recurs:         idleDays < daysPerWeek && untilFailure.previousRun() != "",
		beganInData:    !untilFailure.isAsOldAsData(),
		followsSidecar: !untilFailure.continuesFrom(daysBeforeSidecar),
	}
	if f.beganInData {
		f.since = dateBefore(h.End, time.Duration(len(all)-untilFailure.onset(daysBeforeSidecar))*timeline.Day)
	}
	return f
}

func dateBefore(end time.Time, age time.Duration) string {
	return end.Add(-age).UTC().Format(time.DateOnly)
}

// sinceText is a suffix for a sentence about traffic that began on a date. It is empty if the date is.
func sinceText(date string) string {
	if date == "" {
		return ""
	}
	return " (since " + date + ")"
}

const secondsPerDay = int64(timeline.Day / time.Second)

// longestHistory limits the work for a file with a wrong date.
const longestHistory = 3650 * timeline.Day

func (d clientDays) resultsOf(h traffic.History) failureHistory {
	failed := h.Failed.Union(d.inherited)
	known := d.observed.Union(h.Answered).Without(h.Unknown)
	length := min(h.End.Sub(known.Union(failed).Start()), longestHistory)
	var results []byte
	for age := time.Duration(0); age < length; age += timeline.Day {
		has := func(days timeline.Set, age time.Duration) bool {
			return days.Overlaps(h.End.Add(-age-timeline.Day), h.End.Add(-age))
		}
		// The metrics add up all hosts, so one day with responses does not show that a failure paused.
		mightBeHidden := has(h.Answered, age) && has(failed, age-timeline.Day) && has(failed, age+timeline.Day)
		switch {
		case has(failed, age):
			results = append(results, failedDay)
		case has(known, age) && !mightBeHidden:
			results = append(results, clearDay)
		default:
			results = append(results, unknownDay)
		}
	}
	slices.Reverse(results)
	return failureHistory(results)
}
