package traffic

import (
	"cmp"
	"maps"
	"slices"
	"time"

	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/audit/xds/filter"
)

// Status describes whether the data includes the requests of a proxy.
type Status int

// The statuses of a proxy, from the best evidence to the worst.
const (
	Listed           Status = iota // a CSV file states its requests
	Observed                       // it reported
	Silent                         // only other proxies of its namespace reported
	Disabled                       // a Telemetry resource disables or filters its reports
	ServersOnly                    // the metrics have no client-side series of any sidecar
	NamespaceMissing               // no proxy of its namespace reported
)

// DisabledMetrics has the Telemetry resources that disable the client metrics of a workload. A zero Ref means enabled.
type DisabledMetrics struct {
	HTTP, TCP result.Ref
	// Logs is true if the data consists of access logs, and the Telemetry filters or disables those instead.
	Logs bool
}

// Evidence describes what the data shows about the requests of one workload.
type Evidence struct {
	Status Status
	// DisabledBy is set if the status is Disabled.
	DisabledBy DisabledMetrics
	// Period is the time for which its proxies reported. Dated is the part of that time whose dates are known.
	Period, Dated time.Duration
	// UnknownPeriod is true if a file includes the workload without showing for how long.
	UnknownPeriod bool
	// Age and Idle are the times from its first and from its last report to the end of the data, if they are known.
	Age, Idle time.Duration
	// Cluster has the label matcher of the cluster with the shortest period, if several clusters have the workload.
	Cluster string
}

// Of returns the evidence for a proxy's workload.
func (c *Coverage) Of(p *mesh.Proxy) Evidence { return c.Earlier(p, 0) }

// Earlier is like Of, but ignores the most recent part of the dated data.
func (c *Coverage) Earlier(p *mesh.Proxy, ignored time.Duration) Evidence {
	name := workloadOf(p)
	logFilter := filter.ClientLogsLimitedBy(p)
	disabled := DisabledMetrics{
		HTTP: filter.ClientMetricDisabledBy(p, telemetry.MetricSelector_REQUEST_COUNT),
		TCP:  filter.ClientMetricDisabledBy(p, telemetry.MetricSelector_TCP_OPENED_CONNECTIONS),
	}
	if !c.seen.hasFormat(metricsFormat) && !c.seen.hasFormat(csvFormat) {
		disabled = DisabledMetrics{HTTP: logFilter, TCP: logFilter, Logs: !logFilter.IsZero()}
	}
	enabled := disabled == DisabledMetrics{}
	var usable []format
	if logFilter.IsZero() {
		usable = append(usable, logFormat)
	}
	if enabled && (c.sidecarSeries || p.Kind != mesh.SidecarProxy) {
		usable = append(usable, metricsFormat)
	}
	reported := func(name string) bool {
		return slices.ContainsFunc(usable, func(f format) bool { return c.has(f, name) })
	}
	e := c.measure(name, usable, ignored)
	switch {
	case enabled && (c.listsAll || c.has(csvFormat, name)):
		e.Status = Listed
		e.UnknownPeriod = true
	case reported(name):
		e.Status = Observed
	case !enabled:
		e.Status = Disabled
		e.DisabledBy = disabled
	case reported(p.Namespace):
		e.Status = Silent
	case c.seen.serverReports && c.seen.hasFormat(metricsFormat) && !slices.Contains(usable, metricsFormat):
		e.Status = ServersOnly
	default:
		e.Status = NamespaceMissing
	}
	return e
}

// measure fills in the times. If several clusters have the workload, any of them might be this mesh, so the shortest period applies.
func (c *Coverage) measure(name string, formats []format, ignored time.Duration) (e Evidence) {
	byCluster := map[string]period{}
	for _, f := range formats {
		if own := c.periods[coverageKey{f, name}]; own != nil {
			e.UnknownPeriod = e.UnknownPeriod || own.hasUnknown
			for cluster, p := range own.byCluster {
				byCluster[cluster] = byCluster[cluster].union(p)
			}
		}
	}
	length := func(p period) time.Duration { return max(p.undated, p.dates.Observed()) }
	observed := byCluster[""]
	delete(byCluster, "")
	switch clusters := slices.Sorted(maps.Keys(byCluster)); len(clusters) {
	case 0:
	case 1:
		observed = observed.union(byCluster[clusters[0]])
	default:
		e.Cluster = slices.MinFunc(clusters, func(a, b string) int { return cmp.Compare(length(byCluster[a]), length(byCluster[b])) })
		observed = byCluster[e.Cluster]
	}
	end := c.end.Add(-ignored)
	if ignored > 0 {
		observed = period{observed.dates.Before(end), max(observed.undated-ignored, 0)}
	}
	e.Period = length(observed)
	e.Dated = observed.dates.Observed()
	e.Age = observed.age(end)
	if !observed.dates.IsZero() {
		e.Idle = max(end.Sub(observed.dates.End()), 0)
	}
	return e
}

// Unreported returns the Telemetry resources that keep a proxy's requests out of the data.
func (s *Seen) Unreported(p *mesh.Proxy) DisabledMetrics {
	c := s.coverage
	if c == nil {
		c = s.Coverage(&mesh.Mesh{Snapshot: &snapshot.Snapshot{}, Views: []*mesh.View{p.View}})
	}
	return c.Of(p).DisabledBy
}

// UnreportedWorkloads returns the result of Unreported for the base mesh, by "namespace/name".
// It omits the workloads whose metrics are enabled.
func (s *Seen) UnreportedWorkloads() map[string]DisabledMetrics {
	unreported := map[string]DisabledMetrics{}
	for name, p := range s.base.proxies {
		if e := s.coverage.Of(p); e.Status == Disabled {
			unreported[name] = e.DisabledBy
		}
	}
	return unreported
}

// Advice explains why a namespace is probably missing from the data, and what to do about it.
func (c *Coverage) Advice(status Status) string {
	switch {
	case status == ServersOnly:
		return `The metrics have no series of a sidecar with reporter="source". Check whether Prometheus drops them.`
	case c.seen.metrics != nil:
		return "Check that Prometheus scrapes these proxies. A PodMonitor might be missing, or a NetworkPolicy might block the scrapes."
	}
	return "Logs and Kiali graphs cover only the namespaces that appear in them, and filtered logs cover none. " +
		"Add metrics, or the full logs of these clients."
}
