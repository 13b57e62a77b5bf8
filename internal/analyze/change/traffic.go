package change

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyless"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

func (v *verdict) request() dependency.Request {
	return dependency.Request{Difference: &v.Difference, Host: hostOf(&v.Difference)}
}

// with returns a copy of the verdict for some of its clients.
func (v *verdict) with(clients reach.Set, category result.CallFate) *verdict {
	part := *v
	part.Clients = clients
	part.category = category
	return &part
}

// applyEvidence divides the clients of a request into those that use it, those that do not, and those for which that is unknown.
// It runs after the rules, so that none of them demotes a request that has a known client.
func (c *classifier) applyEvidence(v *verdict) []*verdict {
	canFail := v.category == broken || v.category == passthrough || v.category == uncertain
	switch {
	case v.madeUp:
		return append(c.knownExceptions(v), v)
	case v.Destination.AllowedPort: // metrics name no host for a pod's address, so they cannot show that the port is unused
		v.presumed = true
		return []*verdict{v}
	case c.traffic == nil:
		v.presumed = c.isDeclaredLoss(v)
		return []*verdict{v}
	case len(v.outsiders) > 0:
		v.observed = true
		return []*verdict{v}
	case v.category == rerouted && v.bypassedGateway != "":
		return c.divideBypass(v)
	case !canFail:
		v.observed = !c.witnesses.Observed(v.request(), v.Clients).Empty()
		return append(c.replayUnidentified(v), v)
	}
	usage := c.witnesses.Decide(v.request(), v.Clients)
	var verdicts []*verdict
	if v.category == broken && !usage.Observed.Empty() && c.hasCurrentTraffic() {
		verdicts = c.narrowToRequests(v, &usage)
	}
	if !usage.Observed.Empty() || !usage.Declared.Empty() {
		used := v.with(slices.Clone(usage.Observed), v.category)
		used.Clients.AddAll(usage.Declared)
		used.observed = !usage.Observed.Empty()
		used.presumed = !usage.Declared.Empty() && (c.hasCurrentTraffic() || c.isDeclaredLoss(v))
		verdicts = append(verdicts, used)
	}
	for _, unknown := range usage.Unknown {
		if c.hasCurrentTraffic() {
			unknown.Clients = unknown.Clients.Without(c.serverItself(v))
		}
		if !unknown.Clients.Empty() {
			verdicts = append(verdicts, c.unknownVerdict(v, unknown))
		}
	}
	if !usage.Unused.Empty() {
		potential := v.with(usage.Unused, unused)
		potential.witnesses = usage.Witnesses
		c.noteEndedCalls(potential)
		verdicts = append(verdicts, potential)
		if v.category == broken && v.Destination.Pattern == traffic.Unregistered {
			verdicts = append(verdicts, c.knownExceptions(potential)...)
		}
	}
	return verdicts
}

// isDeclaredLoss reports new passthrough traffic that loses mutual TLS or a route, and whose host one of its clients names.
func (c *classifier) isDeclaredLoss(v *verdict) bool {
	if v.category != passthrough {
		return false
	}
	for id := range c.witnesses.Declared(v.request(), v.Clients).All {
		pod := c.Clients[id].Pods[reach.Head]
		isProxyless := pod != nil && proxyless.Is(pod.Pod) // such a client has no passthrough, and coverage reports it
		if !isProxyless {
			return v.request().UsesMTLSOrRoute()
		}
	}
	return false
}

// divideBypass makes a bypass of an egress gateway a potential failure for the clients that do not send the request.
// Missing data adds no gap, because the request keeps working.
func (c *classifier) divideBypass(v *verdict) (verdicts []*verdict) {
	usage := c.witnesses.Decide(v.request(), v.Clients)
	if senders := v.Clients.Without(usage.Unused); !senders.Empty() {
		used := v.with(senders, rerouted)
		used.observed = !usage.Observed.Empty()
		verdicts = append(verdicts, used)
	}
	if !usage.Unused.Empty() {
		potential := v.with(usage.Unused, unused)
		potential.witnesses = usage.Witnesses
		c.noteEndedCalls(potential)
		verdicts = append(verdicts, potential)
	}
	return verdicts
}

// hasCurrentTraffic is false for expired data, which only adds the failures of observed requests to the result without data.
func (c *classifier) hasCurrentTraffic() bool { return c.traffic != nil && !c.traffic.Expired() }

// serverItself returns the workloads behind a request's Service, which are not presumed to call it. The peers of a headless Service are.
func (c *classifier) serverItself(v *verdict) (own reach.Set) {
	base := c.Networks[reach.Base]
	svc := base.In(v.Request.Source.Cluster).Service(v.Destination.Namespace, v.Destination.Service)
	if svc == nil || svc.Headless() {
		return nil
	}
	for _, pod := range base.Backends(svc) {
		own.AddAll(reach.SetOf(c.byWorkload[workloadName(pod)]...))
	}
	return own
}

// isUnused reports whether the traffic data shows that no client sends a request.
func (c *classifier) isUnused(v *verdict) bool {
	return c.traffic != nil && v.Clients.SubsetOf(c.witnesses.Decide(v.request(), v.Clients).Unused)
}

// replayUnidentified checks the recorded paths of the clients without a proxy against a new denial.
func (c *classifier) replayUnidentified(v *verdict) (failures []*verdict) {
	if v.Client.Kind == reach.AnonymousPod && v.category == unused && v.After.Worst.Outcome.Reason == dataplane.DeniedByPolicy {
		hosts, _ := c.witnesses.ReportedHosts(v.request())
		failures, _ = c.replayObserved(v, v.Client, hosts)
	}
	return failures
}

// unknownVerdict keeps the outcome, as without traffic data. If the only obstacle is a setting of the monitoring, a missing manifest
// or the schedule of a CronJob, a gap names it instead.
func (c *classifier) unknownVerdict(v *verdict, unknown dependency.UnknownClients) *verdict {
	part := v.with(unknown.Clients, v.category)
	part.missing = unknown.Missing
	switch reason := unknown.Missing.Reason; {
	case v.category == passthrough && v.request().IsDirect(): // it loses too little to fail a check on a guess
	case v.Client.Unconfirmed:
		c.blockOnUnconfirmedClient(part)
	case reason == result.DataExpired:
	case reason == result.JobNotRun:
		part.category = unused
		c.blockOnJobs(part)
	case reason == result.NoTCPSeries: // traffic.Seen reports the gap
		part.category = unused
	case reason == result.ReportsDisabled && v.Client.Kind != reach.NamedPrincipal:
		part.category = unused
		c.blockOnTelemetry(part)
	default:
		part.presumed = true
		c.noteUncovered(unknown)
	}
	return part
}

// blockOnJobs adds a gap for each client, which is a CronJob that has not run in the period of the traffic data.
func (c *classifier) blockOnJobs(v *verdict) {
	for id := range v.Clients.All {
		pod := c.Clients[id].Pods[reach.Base]
		job := c.Networks[reach.Base].Mesh.Snapshot.In(pod.Cluster).FindWorkload(inventory.WorkloadOf(pod.Pod))
		c.gaps.Block("job-not-run", job.Ref(),
			effect.Problem("the change might break requests from CronJob %s/%s, which has not run in the period of the traffic data.",
				job.Namespace, job.Name).
				Explain("The data cannot show whether the job calls the affected hosts.").
				Next("List the job's hosts in a CSV file and add it with --traffic, or save the traffic after the job's next run."))
	}
}

// blockOnTelemetry adds a gap for each Telemetry resource that keeps the clients' requests out of the traffic data.
func (c *classifier) blockOnTelemetry(v *verdict) {
	for id := range v.Clients.All {
		pod := c.Clients[id].Pods[reach.Base]
		disabled := c.witnesses.DisabledFor(pod)
		by := disabled.HTTP
		if by.IsZero() || !v.Request.Scheme.IsHTTP() && !disabled.TCP.IsZero() {
			by = disabled.TCP
		}
		problem := "disables client metrics"
		remedy := "Add the clients' access logs with --traffic"
		switch {
		case disabled.Logs:
			problem = "filters or disables access logs"
			remedy = "Add the clients' metrics with --traffic"
		case !v.Request.Scheme.IsHTTP():
			remedy = "Enable their TCP_OPENED_CONNECTIONS metric"
		}
		c.gaps.Block("traffic-not-recorded", by,
			effect.Problem("this Telemetry %s in namespace %s, so the traffic data cannot show whether the change affects requests from "+
				"that namespace.", effect.Wording(problem), pod.Namespace).
				Next("%s.", effect.Wording(remedy)))
	}
}

// knownExceptions returns the failures of the exact hosts and ports that the clients of a potential failure were observed to use.
func (c *classifier) knownExceptions(v *verdict) (failures []*verdict) {
	for _, known := range c.witnesses.ExactRequests(v.request(), v.Clients) {
		if c.retraced[known] {
			continue
		}
		c.retraced[known] = true
		client := c.Clients[known.Client]
		d := &reach.Destination{Request: dataplane.Request{Scheme: known.Scheme, Host: known.Host, Port: known.Port}}
		exact := &verdict{category: broken, observed: true}
		exact.Difference = reach.Difference{Destination: d, Client: client, Clients: reach.SetOf(client.ID)}
		if c.retrace(exact, d.Request) && increased(exact.Before.Failed(), exact.After.Failed()) {
			failures = append(failures, exact)
		}
	}
	return failures
}

// retrace sets a verdict's request and its outcomes. It returns false if a mesh does not have the client.
func (c *classifier) retrace(v *verdict, r dataplane.Request) (ok bool) {
	v.Request = v.Client.Request(r, reach.Base)
	v.Before, ok = trace(c.Networks[reach.Base], v.Request)
	if ok {
		v.After, ok = trace(c.Networks[reach.Head], v.Client.Request(r, reach.Head))
	}
	v.traced = v.After
	return ok
}

// noteUncovered records the clients whose proxies are missing from the traffic data.
func (c *classifier) noteUncovered(unknown dependency.UnknownClients) {
	missingProxies := []result.MissingReason{
		result.ProxyNotScraped, result.ZtunnelNotScraped, result.NoClientSeries, result.ClusterNotSelected, result.ProxylessClient,
	}
	if !slices.Contains(missingProxies, unknown.Missing.Reason) {
		return
	}
	advice := unknown.Missing.Text
	if c.uncovered[advice] == nil {
		c.uncovered[advice] = map[string]bool{}
	}
	for id := range unknown.Clients.All {
		if pod := c.Clients[id].Pods[reach.Base]; pod != nil && !unseen.IsSidecar(pod.Pod) {
			c.uncovered[advice][pod.Namespace] = true
		}
	}
}

// trafficWarnings name the clients for which the verdict depends on missing traffic data.
func (c *classifier) trafficWarnings() (warnings []result.Warning) {
	const shown = 5
	warnf := func(format string, names []string, args ...any) {
		if len(names) > 0 {
			warnings = append(warnings, result.Warning{Text: fmt.Sprintf(format, append([]any{textui.Examples(names, shown)}, args...)...)})
		}
	}
	for _, advice := range slices.Sorted(maps.Keys(c.uncovered)) {
		warnf("The traffic data does not cover the clients in %s, so they might use any host whose server does not report them. %s",
			slices.Sorted(maps.Keys(c.uncovered[advice])), advice)
	}
	warnf("This change affects traffic that has ended, and that therefore counts as unused: %s.", slices.Sorted(maps.Keys(c.ended.affected)))
	return warnings
}

func workloadName(pod *dataplane.Pod) string { return dependency.WorkloadName(pod) }

// Workloads returns the workloads of a mesh as telemetry names them: namespace/name.
func Workloads(network *dataplane.Network) (names []string) {
	for _, pod := range network.Pods() {
		names = append(names, workloadName(pod))
	}
	return slices.Compact(names)
}
