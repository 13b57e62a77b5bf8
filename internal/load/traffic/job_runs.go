package traffic

import (
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// jobRuns has what the data shows about the runs of CronJobs.
type jobRuns struct {
	// observed is the time in which servers or ztunnel could have reported a job.
	observed presence
	// senders are the workloads that sent traffic in that time, as "namespace/name".
	senders map[string]bool
}

func (c *Coverage) findJobRuns() *jobRuns {
	runs := &jobRuns{senders: map[string]bool{}}
	for _, periods := range c.series.kinds {
		runs.observed = runs.observed.union(periods.in(""))
	}
	for i := range c.seen.records {
		r := &c.seen.records[i]
		for j := range r.sightings {
			seen := &r.sightings[j]
			// A server keeps the series of an earlier run for as long as its own pod lives, and other servers might have lost theirs.
			dates := seen.period.dates
			mightBeEarlier := r.DestinationOnly && !dates.IsZero() && !dates.Start().After(runs.observed.dates.Start())
			if !mightBeEarlier && !seen.source.expired {
				runs.senders[c.clientOf(r)] = true
			}
		}
	}
	return runs
}

// withSchedule marks the evidence for a CronJob that has not run in the period of the data. No proxy can show what such a job calls.
func (c *Coverage) withSchedule(p *mesh.Proxy, e Evidence) Evidence {
	kind, name := mesh.OwnerOf(p.Pod)
	if kind != "CronJob" || e.Status == Listed {
		return e
	}
	job := c.mesh.Snapshot.In(p.Pod.Cluster).FindWorkload(snapshot.Key{Kind: kind, Namespace: p.Namespace, Name: name})
	if job == nil || job.Schedule.Cron == "" {
		return e
	}
	runs := c.runs()
	isReported := runs.senders[workloadOf(p)] || c.has(metricsFormat, workloadOf(p))
	isShortForAll := c.shortfall(runs.observed, 0) != ""
	if !isReported && !isShortForAll && !wasDue(job, runs.observed) {
		e.Shortfall = result.JobNotRun
	}
	return e
}

// wasDue reports whether a CronJob's schedule has certainly started it in a period.
func wasDue(job *snapshot.Workload, observed presence) bool {
	schedule, err := timeline.ParseSchedule(job.Schedule.Cron, job.Schedule.TimeZone)
	if err != nil || job.Schedule.Suspended { // the API server rejects an invalid schedule, so it is a variable without a value
		return false
	}
	length := observed.undated
	if observed.unknown {
		length = max(length, timeline.Week)
	}
	if length > 0 && schedule.RunsInAny(length) {
		return true
	}
	// The data begins and ends at an unknown time of day, which is the same for both.
	days := observed.dates
	start, end := days.Start().Add(timeline.Day), days.End().Add(-timeline.Day)
	days = days.After(time.Unix(job.Created, 0))
	return schedule.RunsIn(days.After(start).Before(end)) || schedule.RunsIn(days.Before(start)) && schedule.RunsIn(days.After(end))
}
