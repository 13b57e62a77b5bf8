package traffic

import (
	"time"

	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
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
	// Cluster has the label matcher of the cluster with the shortest period, if several clusters might be this mesh.
	Cluster string
	// OmitsWeekdays is true if the last 35 days of the data lack a day of the week for the workload.
	OmitsWeekdays bool
	// Missing is empty if the proxy counts as reporting, however short its period is.
	Missing result.MissingReason
	// Shortfall is set if the data covers too little time to show that the workload does not send a request.
	// It is result.PeriodTooShort or result.JobNotRun. Every command depends on this one decision.
	Shortfall result.MissingReason
}

// ShowsAbsence reports whether a request that the data lacks was not sent.
func (e Evidence) ShowsAbsence() bool { return e.Missing == "" && e.Shortfall == "" }

// recentPeriod is the time for which a day of the week counts. It equals the period that --prometheus reads.
const recentPeriod = 35 * timeline.Day

// Of returns the evidence for a proxy's workload.
func (c *Coverage) Of(p *mesh.Proxy) Evidence { return c.Earlier(p, 0) }

// Earlier is like Of, but ignores the most recent part of the dated data.
func (c *Coverage) Earlier(p *mesh.Proxy, ignored time.Duration) Evidence {
	return c.withSchedule(p, c.evidence(p, question{anyProtocol: true}, c.disabledFor(p, Kind{}, Kind{TCP: true}), ignored))
}

// question is a kind of traffic whose series the data might lack.
type question struct {
	Kind
	// anyProtocol asks only whether the proxy reports that side. TCP series then suffice if no proxy has HTTP series.
	anyProtocol bool
}

// missingSide returns why the data lacks all inbound or all outbound traffic of a proxy, or "".
func (c *Coverage) missingSide(p *mesh.Proxy, inbound bool) result.MissingReason {
	k := Kind{Inbound: inbound}
	return c.evidence(p, question{k, true}, c.disabledFor(p, k), 0).Missing
}

// OfKind is like Of, for one kind of traffic. It also accepts the result of mesh.Plain for a pod without a proxy.
func (c *Coverage) OfKind(p *mesh.Proxy, k Kind) Evidence {
	if k.Inbound {
		return c.reportsOf(p, k)
	}
	return c.withSchedule(p, c.reportsOf(p, k))
}

func (c *Coverage) reportsOf(p *mesh.Proxy, k Kind) Evidence {
	if !p.IsPlain() {
		return c.evidence(p, question{Kind: k}, c.disabledFor(p, k), 0)
	}
	isAmbient := mesh.IsAmbient(p.Pod)
	switch {
	case !k.Inbound && (c.has(csvFormat, workloadOf(p)) || isAmbient && c.listsAll):
		return Evidence{Status: Listed, UnknownPeriod: true}
	case isAmbient:
		return c.ofZtunnel(k)
	}
	return Evidence{Status: NamespaceMissing, Missing: result.RequestNotCaptured}
}

// disabledFor returns the Telemetry resources that keep some kinds of a proxy's traffic out of the data.
func (c *Coverage) disabledFor(p *mesh.Proxy, kinds ...Kind) (disabled DisabledMetrics) {
	if !c.seen.hasFormat(metricsFormat) && !c.seen.hasFormat(csvFormat) {
		by := filter.ClientLogsLimitedBy(p)
		return DisabledMetrics{HTTP: by, TCP: by, Logs: !by.IsZero()}
	}
	for _, k := range kinds {
		disabledBy := filter.ClientMetricDisabledBy
		if k.Inbound {
			disabledBy = filter.ServerMetricDisabledBy
		}
		if k.TCP {
			disabled.TCP = disabledBy(p, telemetry.MetricSelector_TCP_OPENED_CONNECTIONS)
		} else {
			disabled.HTTP = disabledBy(p, telemetry.MetricSelector_REQUEST_COUNT)
		}
	}
	return disabled
}

func (c *Coverage) evidence(p *mesh.Proxy, k question, disabled DisabledMetrics, ignored time.Duration) Evidence {
	name := workloadOf(p)
	enabled := disabled == DisabledMetrics{}
	// A connection is logged only when it closes, and a server's log does not name its clients.
	usesLogs := k.Kind == Kind{} && c.seen.hasFormat(logFormat) && filter.ClientLogsLimitedBy(p).IsZero()
	var metrics metricDays
	if enabled {
		metrics = c.metricDaysOf(p, k)
	}
	own := metrics.own
	if usesLogs {
		own = own.union(c.periods[coverageKey{logFormat, name}].in(""))
	}
	e := c.measure(own, ignored)
	e.Cluster = metrics.guessedCluster
	isNamespaceLogged := usesLogs && c.has(logFormat, p.Namespace)
	switch {
	case enabled && !k.Inbound && (c.listsAll || c.has(csvFormat, name)):
		e.Status = Listed
		e.UnknownPeriod = true
		e.OmitsWeekdays = false
	case !own.isEmpty():
		e.Status = Observed
		e.Shortfall = c.shortfall(own, ignored)
	case !enabled:
		e.Status = Disabled
		e.DisabledBy = disabled
	case isNamespaceLogged || !metrics.namespace.isEmpty():
		e.Status = Silent
		namespace := metrics.namespace
		if isNamespaceLogged {
			namespace = namespace.union(c.periods[coverageKey{logFormat, p.Namespace}].in(""))
		}
		e.Shortfall = c.shortfall(namespace, ignored)
	case c.seen.serverReports && c.seen.hasFormat(metricsFormat) && metrics.kind.isEmpty():
		e.Status = ServersOnly
	default:
		e.Status = NamespaceMissing
	}
	switch {
	case e.Status == Listed, isNamespaceLogged:
	case !enabled:
		e.Missing = result.ReportsDisabled
	default:
		e.Missing = c.missingFrom(&metrics, p, k)
	}
	return e
}

// metricDays are the days on which the metrics would include one kind of a proxy's traffic.
type metricDays struct {
	kind           presence // the store has such series from any proxy of its type
	namespace      presence // that, and a proxy of its namespace was scraped
	own            presence // that, and the proxy itself was scraped
	onlyServers    presence // servers reported its requests, but the proxy did not
	guessedCluster string
}

func (c *Coverage) metricDaysOf(p *mesh.Proxy, k question) (d metricDays) {
	name := workloadOf(p)
	own, namespace := c.periods[coverageKey{metricsFormat, name}], c.periods[coverageKey{metricsFormat, p.Namespace}]
	cluster, isGuess := c.clusterFor(own)
	if own == nil {
		cluster, isGuess = c.clusterFor(namespace)
	}
	if isGuess {
		d.guessedCluster = cluster
	}
	if !k.Inbound {
		d.onlyServers = c.series.fromServers[name].in(cluster).without(c.series.fromClients[name].in(cluster))
	}
	d.kind = c.series.daysWith(reporterTypeOf(p), k.Kind, cluster)
	if !k.TCP {
		onlyTCP := c.series.daysWithOnlyTCP(reporterTypeOf(p), k.Inbound, cluster)
		if !k.anyProtocol { // the store might drop the request counter. An export without dates is taken to be of a mesh without HTTP.
			onlyTCP.dates = timeline.Set{}
		}
		d.kind = d.kind.union(onlyTCP)
	}
	d.namespace = namespace.in(cluster).during(d.kind, c.end)
	d.own = own.in(cluster).during(d.kind, c.end).without(d.onlyServers)
	return d
}

// missingFrom returns "" if a proxy counts as reporting. Without istio_build, an idle proxy has no series, so its namespace decides.
func (c *Coverage) missingFrom(d *metricDays, p *mesh.Proxy, k question) result.MissingReason {
	isPresumed := c.unlisted[p.Namespace] && d.namespace.isCurrent(c.end) && d.onlyServers.isEmpty()
	lacksKind := !d.kind.isCurrent(c.end) && c.seen.hasFormat(metricsFormat)
	switch {
	case d.own.isCurrent(c.end), p.Pod.Idle && !d.own.isEmpty(), isPresumed:
		return ""
	case d.guessedCluster != "":
		return result.ClusterNotSelected
	case !k.TCP && !k.anyProtocol && c.missingSide(p, k.Inbound) == "":
		return result.NoHTTPSeries
	case k.TCP && c.missingSide(p, k.Inbound) == "":
		if c.seen.metrics != nil && lacksKind {
			return result.NoTCPSeries
		}
		return result.ConnectionsOpen
	case lacksKind && (c.seen.serverReports || !d.kind.isEmpty()) && !k.TCP, !d.onlyServers.isEmpty() && c.has(metricsFormat, workloadOf(p)):
		return result.NoClientSeries
	case k.TCP:
		return c.missingSide(p, k.Inbound)
	}
	return result.ProxyNotScraped
}

// ofZtunnel returns the evidence for every workload in ambient mode. ztunnel reports all traffic as TCP.
func (c *Coverage) ofZtunnel(k Kind) Evidence {
	k.TCP = true
	metrics := c.series.kinds[seriesKind{metricsFormat, ztunnelReporter, k}]
	logs := c.series.kinds[seriesKind{logFormat, ztunnelReporter, k}].in("")
	cluster, isGuess := c.clusterFor(metrics)
	e := c.measure(metrics.in(cluster).union(logs), 0)
	switch {
	case metrics.in(cluster).isCurrent(c.end), !logs.isEmpty():
		e.Status = Observed
		e.Shortfall = c.shortfall(metrics.in(cluster).union(logs), 0)
	case isGuess:
		e.Status = NamespaceMissing
		e.Missing = result.ClusterNotSelected
	default:
		e.Status = NamespaceMissing
		e.Missing = result.ZtunnelNotScraped
	}
	return e
}

// shortfall requires a period that includes weekly calls. Metrics that do not show their period are assumed to have one.
func (c *Coverage) shortfall(observed presence, ignored time.Duration) result.MissingReason {
	if e := c.measure(observed, ignored); e.UnknownPeriod || e.Period >= timeline.Week && !e.OmitsWeekdays {
		return ""
	}
	return result.PeriodTooShort
}

// measure fills in the times.
func (c *Coverage) measure(observed presence, ignored time.Duration) Evidence {
	end := c.end.Add(-ignored)
	if ignored > 0 {
		observed.period = period{observed.dates.Before(end), max(observed.undated-ignored, 0)}
	}
	e := Evidence{UnknownPeriod: observed.unknown, Period: observed.length(), Dated: observed.dates.Observed(), Age: observed.age(end)}
	if !observed.dates.IsZero() {
		e.Idle = max(end.Sub(observed.dates.End()), 0)
		hasWeek := observed.unknown || observed.undated >= timeline.Week || observed.dates.After(end.Add(-recentPeriod)).HasEveryWeekday()
		e.OmitsWeekdays = !hasWeek
	}
	return e
}

// Advice explains why a namespace is probably missing from the data, and what to do about it.
func (c *Coverage) Advice(status Status) string {
	switch {
	case c.seen.Expired():
		return expiredAdvice
	case status == ServersOnly:
		return `The metrics have no series of a sidecar with reporter="source". Check whether Prometheus drops them.`
	case c.seen.metrics != nil:
		return "Check that Prometheus scrapes these proxies. A PodMonitor might be missing, or a NetworkPolicy might block the scrapes."
	}
	return "Logs and Kiali graphs cover only the namespaces that appear in them, and filtered logs cover none. " +
		"Add metrics, or the full logs of these clients."
}
