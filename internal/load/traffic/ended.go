package traffic

import (
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// A call has ended after it was absent for a period in which a proxy would have reported it on every day.
const (
	regularAbsence = 100 * timeline.Day // longer than the pause of a quarterly job
	rareAbsence    = 400 * timeline.Day // longer than the pause of a yearly job
)

// regularPresence is the total time in which a call must have been made to show that it was regular. See activeDays.
const regularPresence = 30 * timeline.Day

// EndedCall is a client and a host that have had no traffic for months.
type EndedCall struct {
	Client  string // "namespace/name"
	Host    string
	LastDay time.Time
}

// EndedCalls returns the calls that DropEndedCalls has removed. The caller must not modify them.
func (s *Seen) EndedCalls() []EndedCall { return s.ended }

// MightRecur returns the records of the ended calls that were not absent for 400 consecutive days with metrics. In an older file,
// one request a year can look like a daily call that has ended. The caller must not modify them.
func (s *Seen) MightRecur() []Record { return s.mightRecur }

// callKey groups the records of both reporters, and of all ports and routes.
type callKey struct{ client, host string }

func (r *Record) call() callKey { return callKey{r.client(), naming.ShortName(r.Host)} }

// DropEndedCalls removes the records of the calls that have ended, unless a file other than the specified ones has them.
// The days of all files count toward the absence of a call. Call it before Attribute.
func (s *Seen) DropEndedCalls(files []string) {
	end := s.End()
	isOld := func(seen sighting) bool {
		isDated := seen.source.format == metricsFormat && !seen.period.dates.IsZero() && seen.period.undated == 0
		return isDated && end.Sub(seen.period.dates.End()) >= regularAbsence && slices.Contains(files, seen.source.File)
	}
	hasOldSighting := func(r Record) bool { return slices.ContainsFunc(r.sightings, isOld) }
	if len(s.partial) > 0 || !slices.ContainsFunc(s.records, hasOldSighting) {
		return
	}
	calls := map[callKey][]callSighting{}
	for i := range s.records {
		r := &s.records[i]
		for j := range r.sightings {
			calls[r.call()] = append(calls[r.call()], callSighting{r, &r.sightings[j]})
		}
	}
	reports := s.findReportingDays()
	dropped := map[callKey]bool{}
	for i := range s.records {
		r := &s.records[i]
		sightings := calls[r.call()]
		isFirstRecord := sightings[0].record == r
		mustStay := slices.ContainsFunc(sightings, func(seen callSighting) bool { return !isOld(*seen.sighting) })
		if isFirstRecord && !mustStay && reports.showEnd(sightings, requiredAbsence(reports.activeDays(sightings))) {
			dropped[r.call()] = true
			s.ended = append(s.ended, EndedCall{r.client(), r.Host, daysOf(sightings).End().Add(-time.Second).UTC()})
		}
		if dropped[r.call()] && !reports.showEnd(sightings, rareAbsence) {
			s.mightRecur = append(s.mightRecur, *r)
		}
	}
	s.setRecords(slices.DeleteFunc(s.records, func(r Record) bool { return dropped[r.call()] }))
}

// callSighting is a sighting with its record.
type callSighting struct {
	record *Record
	*sighting
}

func daysOf(sightings []callSighting) (days timeline.Set) {
	for _, seen := range sightings {
		days = days.Union(seen.period.dates)
	}
	return days
}

// activeDays returns the days on which a call's counters grew. A series lasts as long as its pod, so one request can look like weeks
// of daily calls. Its days count only where the data does not show growth, as in a file of format 4.
func (d *reportingDays) activeDays(sightings []callSighting) (days timeline.Set) {
	for _, seen := range sightings {
		if seen.activity == savedtraffic.Grew {
			days = days.Union(seen.period.dates)
		}
	}
	return days.Union(daysOf(sightings).Without(d.withGrowth))
}

// requiredAbsence is longer for a call that might be a yearly job.
func requiredAbsence(days timeline.Set) time.Duration {
	longestPause := spanOf(days).Without(days).Longest()
	if days.Length() < regularPresence || longestPause >= regularAbsence {
		return rareAbsence
	}
	return regularAbsence
}

// showEnd reports whether the proxies that recorded a call have reported long enough without it, for each protocol and cluster.
func (d *reportingDays) showEnd(sightings []callSighting, absence time.Duration) bool {
	used := daysOf(sightings)
	for _, seen := range sightings {
		var witnessed timeline.Set
		for _, other := range sightings {
			sharesCluster := seen.cluster == other.cluster || seen.cluster == "" || other.cluster == ""
			if sharesCluster && seen.protocol == other.protocol {
				witnessed = witnessed.Union(d.wouldRecord(other))
			}
		}
		if witnessed.After(used.End()).Longest() < absence {
			return false
		}
	}
	return true
}
