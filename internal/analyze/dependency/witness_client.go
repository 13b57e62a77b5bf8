package dependency

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyless"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// proxiesOn returns the steps of the only proxies that can name the client of a path: its own, and the next one. Either can be nil.
func proxiesOn(path *dataplane.Path) (own, next *dataplane.Step) {
	for _, step := range path.Steps {
		f := step.Flow
		isProxy := step.Envoy != nil || step.Route != nil || step.Authorization != nil
		leavesClient := f.From == f.At && f.Via != calls.Inbound
		entersMesh := f.Request.Source.External && f.At.IsGateway()
		switch {
		case !isProxy, f.EastWest: // an east-west gateway passes TLS through
		case own == nil && (leavesClient || entersMesh):
			own = step
		default:
			return own, step
		}
	}
	return own, nil
}

// handlesAsTCP reports whether a proxy counts a connection instead of a request.
func handlesAsTCP(step *dataplane.Step) bool {
	switch {
	case step.Envoy == nil: // ztunnel
		return true
	case step.Envoy.Upstream == nil:
		return step.Outcome.Status == 0
	}
	return step.Envoy.Upstream.Connection
}

// clientView is what the client's own proxy sees of a request.
type clientView struct {
	captured, namesHost bool
	kind                traffic.Kind
	sidecarKind         traffic.Kind // what a sidecar would report instead of ztunnel
}

func (w *Witnesses) viewOf(r Request, own *dataplane.Step) clientView {
	if own == nil {
		return clientView{}
	}
	var sidecarKind traffic.Kind
	namesHost := own.Backend().Host != ""
	if own.Route != nil { // ztunnel names the Service or the pod
		namesHost = own.Outcome.Reason != dataplane.Passthrough
		port := r.Destination.Ports[reach.Base]
		sidecarKind.TCP = !r.Request.Scheme.IsHTTP() || port == nil || port.Protocol.IsTCP()
	}
	return clientView{captured: true, namesHost: namesHost, kind: w.kindAt(r, own), sidecarKind: sidecarKind}
}

// kindAt returns the kind of series that a request needs. A port without a declared protocol is also simulated with opaque TCP,
// but if its Service has clients, the data evidently covers the protocol that the application speaks.
func (w *Witnesses) kindAt(r Request, step *dataplane.Step) traffic.Kind {
	port := r.Destination.Ports[reach.Base]
	isGuess := step.Envoy != nil && r.Request.Scheme == dataplane.TCP && port != nil && port.Protocol.IsAuto()
	if isGuess && w.hasObservedClient(r.Host) {
		return traffic.Kind{}
	}
	return traffic.Kind{TCP: handlesAsTCP(step)}
}

// clientClass divides the clients whose own proxies have the same view of a request.
type clientClass struct {
	decided       reach.Set
	listed        reach.Set // a CSV file states their requests
	reporting     reach.Set // their own proxy is a witness
	blind         reach.Set // the others
	blindByReason []UnknownClients
	notRun        reach.Set // the blind CronJobs that have not run, so that no server is their witness either
}

// classOf returns a class that includes at least some clients.
func (w *Witnesses) classOf(view clientView, clients reach.Set) *clientClass {
	if w.clientViews[view] == nil {
		w.clientViews[view] = &clientClass{}
	}
	class := w.clientViews[view]
	if clients.SubsetOf(class.decided) {
		return class
	}
	for id := range clients.Without(class.decided).All {
		switch isListed, missing := w.ownWitness(w.comparison.Clients[id], view); {
		case isListed:
			class.listed.Add(id)
		case missing == "":
			class.reporting.Add(id)
		default:
			class.addBlind(id, w.describeMissing(missing))
			pod := w.comparison.Clients[id].Pods[reach.Base]
			if pod != nil && !w.Strict && w.evidenceOf(pod, view.kind).Shortfall == result.JobNotRun {
				class.notRun.Add(id)
			}
		}
	}
	class.decided.AddAll(clients)
	return class
}

func (c *clientClass) addBlind(id int, missing result.MissingData) {
	c.blind.Add(id)
	i := slices.IndexFunc(c.blindByReason, func(group UnknownClients) bool { return group.Missing == missing })
	if i < 0 {
		i = len(c.blindByReason)
		c.blindByReason = append(c.blindByReason, UnknownClients{Missing: missing})
	}
	c.blindByReason[i].Clients.Add(id)
}

// ownWitness reports whether a CSV file states a client's requests, or otherwise why its own proxy is no witness.
func (w *Witnesses) ownWitness(client *reach.Client, view clientView) (isListed bool, missing result.MissingReason) {
	pod := client.Pods[reach.Base]
	if client.Kind == reach.NamedPrincipal {
		return w.principalWitness(client, view)
	}
	if pod == nil {
		return false, result.RequestNotCaptured
	}
	e := w.evidenceOf(pod, view.kind)
	switch {
	case e.Status == traffic.Listed:
		return true, ""
	case !view.captured:
		return false, result.RequestNotCaptured
	case w.Strict, IsShortLived(pod) && e.Status <= traffic.Silent && !wasScrapedForAWeek(&e):
		return false, result.ShortLivedClient
	case e.Missing == result.ZtunnelNotScraped && w.regainsReportingSidecar(client, view.sidecarKind):
	case e.Missing == result.ProxyNotScraped && proxyless.Is(pod.Pod):
		return false, result.ProxylessClient
	case e.Missing != "":
		return false, e.Missing
	case !view.namesHost && w.base.Coverage().HasUnnamedTraffic(pod.Proxy(), view.kind):
		return false, result.UnnamedDestination
	case !IsShortLived(pod): // a job need not run on every day of the week
		return false, e.Shortfall
	}
	return false, ""
}

// CoversPaths reports whether the data is long enough to have all URL paths that a client requests.
func (w *Witnesses) CoversPaths(client *reach.Client) bool {
	pod := client.Pods[reach.Base]
	if pod == nil {
		return true
	}
	e := w.evidenceOf(pod, traffic.Kind{})
	return e.Shortfall == "" && e.Missing != result.ProxyNotScraped
}

// regainsReportingSidecar reports whether a change reverts a move to ambient mode that is newer than the data.
// The client's sidecar then reported until the data ends, so ztunnel would add nothing.
func (w *Witnesses) regainsReportingSidecar(client *reach.Client, kind traffic.Kind) bool {
	pod := client.Pods[reach.Head]
	if pod == nil || !pod.HasProxy() {
		return false
	}
	coverage := w.head.Coverage()
	e := coverage.OfKind(pod.Proxy(), kind)
	reportedToEnd := e.Status == traffic.Observed && e.Missing == "" && e.Dated >= timeline.Week && e.Idle == 0
	// A request to a host that the Sidecar omits can appear as TCP passthrough.
	return reportedToEnd && !coverage.HasUnnamedTraffic(pod.Proxy(), kind) &&
		!coverage.HasUnnamedTraffic(pod.Proxy(), traffic.Kind{TCP: true})
}

// principalWitness handles a service account without pods. If its namespace is scraped, its requests appear as those of an absent client.
func (w *Witnesses) principalWitness(client *reach.Client, view clientView) (isListed bool, missing result.MissingReason) {
	namespace, account := reach.ParsePrincipal(client.Sources[reach.Base].Principal)
	standIns := w.base.StandIns(Client{namespace, account})
	if len(standIns) == 0 {
		return false, result.ProxyNotScraped
	}
	e := w.base.Coverage().OfKind(standIns[0], view.kind)
	if e.Status == traffic.Silent && e.Missing == result.ProxyNotScraped {
		return false, e.Shortfall
	}
	return e.Status == traffic.Listed, cmp.Or(e.Missing, e.Shortfall)
}

// IsShortLived reports the sidecar of a Job, which mostly ends between two scrapes. ztunnel outlives the pod.
func IsShortLived(pod *dataplane.Pod) bool {
	kind := inventory.WorkloadOf(pod.Pod).Kind
	return pod.HasProxy() && (kind == "Job" || kind == "CronJob")
}

// wasScrapedForAWeek counts the oldest day too, which Evidence.Dated omits.
func wasScrapedForAWeek(e *traffic.Evidence) bool {
	return e.Status == traffic.Observed && (e.UnknownPeriod || e.Period >= timeline.Week || e.Dated >= timeline.Week-timeline.Day)
}

type podTraffic struct {
	pod  *dataplane.Pod
	kind traffic.Kind
}

func (w *Witnesses) evidenceOf(pod *dataplane.Pod, kind traffic.Kind) traffic.Evidence {
	key := podTraffic{pod, kind}
	e, known := w.evidence[key]
	if !known {
		e = w.base.Coverage().OfKind(pod.Proxy(), kind)
		w.evidence[key] = e
	}
	return e
}

// DisabledFor returns the Telemetry resources that keep a pod's requests out of the traffic data.
func (w *Witnesses) DisabledFor(pod *dataplane.Pod) traffic.DisabledMetrics {
	disabled := w.evidenceOf(pod, traffic.Kind{TCP: true}).DisabledBy
	disabled.HTTP = w.evidenceOf(pod, traffic.Kind{}).DisabledBy.HTTP
	return disabled
}

func (w *Witnesses) describeMissing(reason result.MissingReason) result.MissingData {
	const listHosts = " List all hosts of these clients in a CSV file, and add it with --traffic."
	text := w.base.Coverage().Advice(traffic.NamespaceMissing)
	if w.seen.Expired() {
		reason = result.DataExpired
	}
	switch reason {
	case result.ProxyNotScraped, result.DataExpired:
	case result.NoClientSeries:
		text = w.base.Coverage().Advice(traffic.ServersOnly)
	case result.ProxylessClient:
		text = proxyless.TrafficAdvice
	case result.ZtunnelNotScraped:
		text = "These workloads use ambient mode. Add the metrics or access logs of ztunnel."
	case result.ClusterNotSelected:
		text = "The metrics have several clusters, and one of them lacks these proxies. " +
			"Read only yours, with --prometheus and --prometheus-selector."
	case result.NoTCPSeries:
		text = "The metrics have no TCP connections. Check that Prometheus keeps istio_tcp_connections_opened_total."
	case result.NoHTTPSeries:
		text = "The metrics have no HTTP requests. Check that Prometheus keeps istio_requests_total."
	case result.ConnectionsOpen:
		text = "An access log omits the TCP connections that are still open. Add metrics with --prometheus."
	case result.ReportsDisabled:
		text = "A Telemetry resource keeps these requests out of the traffic data."
	case result.PeriodTooShort:
		text = "The traffic data has less than 7 days for these clients, or lacks a day of the week. " +
			"Collect more days with suggest --save-traffic, or list all hosts of these clients in a CSV file, and add it with --traffic."
	case result.JobNotRun:
		text = "These CronJobs have not run in the period of the traffic data." + listHosts
	case result.ShortLivedClient:
		text = "A job's pod can end before its metrics are scraped, and no server reports these requests." + listHosts
	case result.UnnamedDestination:
		text = "The metrics have traffic from these clients without a host, such as TCP passthrough, which might include these requests." +
			listHosts
	case result.RequestNotCaptured:
		text = "These requests pass no reporting proxy that would name their client." + listHosts
	}
	return result.MissingData{Reason: reason, Text: text}
}
