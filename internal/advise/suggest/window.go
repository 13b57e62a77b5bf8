package suggest

import (
	"cmp"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

const (
	minimumWindow = timeline.Week
	monthlyWindow = 31 * timeline.Day // includes monthly jobs
)

// ErrShortPeriod means that the traffic data matches the mesh, but has too few days for every selected client.
var ErrShortPeriod = errors.New("suggest needs 7 days, so that the data includes weekly jobs")

// hasPeriod reports whether a client was observed for long enough. A file without a period only causes a warning.
func (c *client) hasPeriod() bool { return hasWeek(c.coverage) }

func hasWeek(e traffic.Evidence) bool { return e.Status <= traffic.Observed && e.Shortfall == "" }

// awaitsRun reports a CronJob that has not run in the period of the traffic data.
func (c *client) awaitsRun() bool { return c.coverage.Shortfall == result.JobNotRun }

// isBatch reports a client whose pods can end before they are scraped.
func (c *client) isBatch() bool { return strings.HasSuffix(strings.Split(c.kind, ".")[0], "job") }

func (eb *evidenceBuilder) assignCoverage() {
	for _, c := range eb.sidecarClients() {
		c.coverage = eb.dependencies.Coverage().Earlier(c.samples[0], eb.ignored)
	}
}

// weighEvidence decides which clients keep their imports, because the traffic data cannot show what they need.
func (eb *evidenceBuilder) weighEvidence() {
	if eb.traffic == nil {
		return
	}
	eb.assignCoverage()
	observedIn := map[string]bool{}
	for _, c := range eb.sidecarClients() {
		observedIn[c.namespace] = observedIn[c.namespace] || c.hasPeriod()
	}
	for _, t := range eb.targets {
		for _, c := range t.clients {
			status := c.coverage.Status
			mightBeMissed := c.isBatch() && (status == traffic.Observed || status == traffic.Silent) && !(c.hasPeriod() && c.reported)
			// A sidecar exits with its job, so even a job that is scraped on every run can lack its last calls.
			lastCallsMightFail := c.isBatch() && status == traffic.Observed && slices.ContainsFunc(t.scopes, mayBlockUnknownHosts)
			c.judgedByTemplate = mightBeMissed
			isPossibleClient := eb.onlyClients && len(c.proxies) == 0 // see countCovered
			if (mightBeMissed || lastCallsMightFail) && !isPossibleClient {
				eb.keepUnwitnessed(t, &c.hostEvidence, c.workload(), eb.network.PodOf(c.samples[0]))
			}
			if c.awaitsRun() || !c.hasPeriod() && !(mightBeMissed && observedIn[c.namespace]) {
				c.lacksEvidence = true
			}
			if c.lacksEvidence && !eb.force {
				c.keepsImports = cmp.Or(c.keepsImports, eb.shortfall(c))
			}
		}
		if t.finishedClient != "" {
			standIn := dependency.NewStandIn(t.clients[0].samples[0], dependency.Client{Namespace: t.namespace, Name: t.finishedClient}, nil)
			eb.keepUnwitnessed(t, &t.absent, t.finishedClient, eb.network.AddStandIn(standIn))
		}
	}
}

// shortfall explains why the data is insufficient for a client. It has no figure that changes daily, because manifests quote it.
func (eb *evidenceBuilder) shortfall(c *client) string {
	if c.isProxyless() {
		return c.workload() + " uses proxyless gRPC, so no Envoy reports its requests."
	}
	if c.awaitsRun() {
		return c.workload() + " has not run in the period of the traffic data."
	}
	switch e := c.coverage; e.Status {
	case traffic.Disabled:
		verb, data, remedy := "disables", "client metrics", "access logs"
		if e.DisabledBy.Logs {
			verb, data, remedy = "filters or disables", "access logs", "metrics"
		}
		return fmt.Sprintf("%s %s the %s of %s. Add the workload's %s with --traffic, or specify --force.",
			refText(cmp.Or(e.DisabledBy.HTTP, e.DisabledBy.TCP)), verb, data, c.workload(), remedy)
	case traffic.NamespaceMissing, traffic.ServersOnly:
		return "The traffic data does not cover namespace " + c.namespace + "."
	case traffic.Silent:
		return "The proxy of " + c.workload() + " is not in the traffic data."
	default:
		if e.Period >= minimumWindow {
			return "The recent traffic data of " + c.workload() + " lacks some days of the week."
		}
		return c.workload() + " has less than 7 days of traffic data."
	}
}

// checkPeriods reports the observed periods of the selected clients. It fails if all are too short, and no host has to be added.
func (tr *trafficReview) checkPeriods(addsHosts bool) error {
	clients := tr.sidecarClients()
	if tr.traffic == nil || len(clients) == 0 {
		return nil
	}
	best := slices.MaxFunc(clients, func(a, b *client) int {
		return cmp.Or(cmp.Compare(a.coverage.Period, b.coverage.Period), cmp.Compare(b.coverage.Status, a.coverage.Status))
	})
	tr.report.Traffic.WindowSeconds = int64(best.coverage.Period.Seconds())
	if clusters := tr.dependencies.Coverage().Clusters(); len(clusters) > 1 {
		tr.warnf("The traffic data has several clusters (%s), so a proxy counts only if each of them has it. "+
			"Select yours with --prometheus-selector.", examples(clusters))
	}
	if tr.Demo || tr.CheckOnly {
		return nil
	}
	isUsable := tr.force || addsHosts || slices.ContainsFunc(clients, (*client).hasPeriod)
	switch status := best.coverage.Status; {
	case tr.traffic.Expired() && !isUsable && tr.SidecarsOnly:
		return errors.New("the saved traffic data has expired, so it cannot show which hosts are unused")
	case isUsable, tr.traffic.Expired(), status == traffic.Disabled:
		tr.warnOfUncovered(clients)
		tr.warnOfPeriods(clients)
		return nil
	case status == traffic.Observed && best.coverage.Period >= minimumWindow:
		return fmt.Errorf("the last 35 days of the traffic data lack some days of the week for %s. %w. "+
			"Run --save-traffic every day, or specify --force", best.id(), ErrShortPeriod)
	case best.coverage.Cluster != "" && status != traffic.Observed:
		return fmt.Errorf("the traffic data has several clusters, and %s has no proxy such as %s. Select yours with --prometheus-selector",
			best.coverage.Cluster, best.id())
	case status == traffic.Observed:
		return fmt.Errorf("the traffic data covers only %s. %w. Collect more data with --save-traffic, or specify --force",
			periodText(best), ErrShortPeriod)
	case !slices.ContainsFunc(clients, func(c *client) bool { return !c.isProxyless() }):
		return fmt.Errorf("the selected workloads, such as %s, use proxyless gRPC, so no Envoy reports their requests. "+
			"They need no Sidecar, because gRPC subscribes only to the hosts that it dials", best.id())
	default:
		return fmt.Errorf("the traffic data does not cover any selected sidecar, such as %s. %s",
			best.id(), strings.TrimSuffix(tr.dependencies.Coverage().Advice(status), "."))
	}
}

// warnOfUncovered lists the clients without sufficient evidence.
func (tr *trafficReview) warnOfUncovered(clients []*client) {
	effect := "Sidecars keep the current imports of these workloads."
	if tr.force {
		effect = "Because of --force, their Sidecars might omit hosts that are in use."
	}
	kind := tr.unlessForced(KeepsImports)
	var young, silent, disabled, withoutEnvoy, notRun []string
	namespaces := needs{}
	for _, c := range clients {
		if !c.lacksEvidence {
			continue
		}
		tr.report.Traffic.Uncovered = append(tr.report.Traffic.Uncovered, ClientReason{c.namespace, c.id(), reasonOf(c.coverage.Status)})
		if c.isProxyless() {
			withoutEnvoy = append(withoutEnvoy, c.id())
			continue
		}
		if c.awaitsRun() {
			notRun = append(notRun, c.id())
			continue
		}
		switch c.coverage.Status {
		case traffic.NamespaceMissing, traffic.ServersOnly:
			namespaces.add(c.namespace, tr.dependencies.Coverage().Advice(c.coverage.Status))
		case traffic.Disabled:
			disabled = append(disabled, c.id())
		case traffic.Silent:
			silent = append(silent, c.id())
		default:
			young = append(young, c.id())
			if c.coverage.Cluster != "" {
				tr.remarkf("The cluster %s has the shortest period. To choose another cluster, use --prometheus-selector.", c.coverage.Cluster)
			}
		}
	}
	if names := sortedKeys(namespaces); len(names) > 0 {
		tr.warnAs(kind, "The traffic data does not cover the proxies in %s. %s %s", examples(names), effect, namespaces[names[0]])
	}
	if len(withoutEnvoy) > 0 {
		tr.warnAs(kind, "Proxyless gRPC has no Envoy that reports the requests of %s. %s", examples(withoutEnvoy), effect)
	}
	if len(notRun) > 0 {
		tr.warnAs(kind, "The traffic data includes no run of CronJob %s. %s List their hosts in a CSV file, and add it with --traffic.",
			examples(notRun), effect)
	}
	if len(disabled) > 0 {
		tr.warnAs(kind, "Telemetry resources keep the requests of %s out of the traffic data. %s", examples(disabled), effect)
	}
	if len(silent) > 0 {
		tr.warnAs(kind, "The traffic data has no days for %s, whose proxies might be new, stopped or not scraped. %s", examples(silent), effect)
	}
	if len(young) > 0 {
		tr.warnAs(kind, "The traffic data has less than 7 days for %s, or lacks a day of the week. %s", examples(young), effect)
	}
}

func reasonOf(status traffic.Status) Reason {
	switch status {
	case traffic.Disabled:
		return TelemetryDisabled
	case traffic.Observed:
		return ShortPeriod
	default:
		return NotReported
	}
}

// warnOfPeriods describes what the data can miss for the clients whose imports can be narrowed.
func (tr *trafficReview) warnOfPeriods(clients []*client) {
	var shortest *client
	var stale, undated []string
	var narrowed []*client
	for _, c := range clients {
		e := c.coverage
		if e.Status > traffic.Observed || c.keepsImports != "" || c.judgedByTemplate {
			continue
		}
		narrowed = append(narrowed, c)
		if c.isStale() {
			stale = append(stale, c.id())
		}
		if e.UnknownPeriod && e.Period < minimumWindow {
			undated = append(undated, c.id())
		}
		if e.Period > 0 && (shortest == nil || e.Period < shortest.coverage.Period) {
			shortest = c
		}
	}
	if len(undated) > 0 && shortest == nil {
		tr.warnf("The traffic data does not show how many days it covers. Make sure that it includes weekly and monthly jobs.")
	} else if len(undated) > 0 {
		tr.warnf("A file without dates is assumed to list every host of %s. The other traffic data has less than 7 days for them.",
			examples(undated))
	}
	if shortest != nil && shortest.coverage.Period < monthlyWindow {
		tr.warnf("The traffic data covers only %s, so it can miss monthly jobs. "+
			"To keep more days than Prometheus does, run suggest every week with --save-traffic.", periodText(shortest))
	} else {
		tr.warnOfMonthlyGaps(narrowed)
	}
	if len(stale) > 0 {
		tr.warnf("The proxies of %s have stopped reporting, so the traffic data omits their newer dependencies.", examples(stale))
	}
}

// warnOfMonthlyGaps reports data that is long enough, but lacks the same days in every month. It names the client that lacks the most.
func (tr *trafficReview) warnOfMonthlyGaps(clients []*client) {
	var worst *client
	most := 0
	for _, c := range clients {
		if c.coverage.Period > c.coverage.Dated { // a file without dates has a month of consecutive days
			continue
		}
		days, ofNamespace := tr.dependencies.Coverage().ScrapedDays(c.samples[0])
		if c.isBatch() { // it is scraped only while it runs
			days = ofNamespace
		}
		if missing := missingDaysOfMonth(days); missing > most {
			worst = c
			most = missing
		}
	}
	if worst != nil {
		tr.warnf("The traffic data of %s lacks %s of every month, so it can miss monthly jobs. "+
			"Run suggest every week with --save-traffic, because Prometheus keeps only 15 days by default.",
			worst.id(), textui.Count(most, "day", "days"))
	}
}

// missingDaysOfMonth counts the days of the month, in UTC, that occur only in the gaps of a set.
func missingDaysOfMonth(days timeline.Set) int {
	days = days.After(days.End().Add(-longestHistory))
	var present, absent uint32 // bit n is day n of the month
	for day := days.Start().UTC().Truncate(timeline.Day); day.Before(days.End()); day = day.Add(timeline.Day) {
		if days.Overlaps(day, day.Add(timeline.Day)) {
			present |= 1 << day.Day()
		} else {
			absent |= 1 << day.Day()
		}
	}
	return bits.OnesCount32(absent &^ present)
}

// isStale reports a running client that is missing from the last days of the data.
func (c *client) isStale() bool {
	return c.coverage.Idle >= 2*timeline.Day && len(c.proxies) > 0 && !c.isBatch()
}

func periodText(c *client) string {
	text := durationText(c.coverage.Period)
	if c.coverage.Cluster != "" {
		text += " of the cluster " + c.coverage.Cluster + " (to choose another cluster, use --prometheus-selector)"
	}
	return text + " for " + c.id()
}

// durationText rounds down to the largest unit. Daily data has the length 0 on its first day.
func durationText(d time.Duration) string {
	switch {
	case d >= timeline.Day:
		return textui.Count(int(d/timeline.Day), "day", "days")
	case d >= time.Hour:
		return textui.Count(int(d/time.Hour), "hour", "hours")
	case d >= time.Minute:
		return textui.Count(int(d/time.Minute), "minute", "minutes")
	case d == 0:
		return "part of a day"
	}
	return "a few seconds"
}

// beganRecently reports whether traffic of this age began in the last week, and at least a day after the client was first observed.
func (c *client) beganRecently(age time.Duration) bool {
	return age <= timeline.Week && c.precedes(age)
}

// precedes reports whether the client was first observed at least a day before traffic of this age began.
func (c *client) precedes(age time.Duration) bool {
	return age > 0 && c.coverage.Age-age >= timeline.Day
}
