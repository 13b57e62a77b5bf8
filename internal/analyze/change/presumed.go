package change

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
	"github.com/mesh-audit/mesh-audit/internal/shared/timeline"
)

// presumptions find the clients that count as senders of a request although the traffic data does not have it.
type presumptions struct {
	coverage *traffic.Coverage
	// uncovered are the clients whose requests the data cannot include.
	uncovered reach.Set
	evidence  map[int]traffic.Evidence // of those clients
	// assumed has the namespaces of the uncovered clients whose requests the change affects, by the advice for them.
	assumed map[string]map[string]bool
}

// namedPort is an address in the configuration of a client. Port 0 means any port.
type namedPort struct{ client, port int }

func (c *classifier) newPresumptions() *presumptions {
	p := &presumptions{
		coverage: c.traffic.Coverage(c.Networks[reach.Base].Mesh), evidence: map[int]traffic.Evidence{},
		assumed: map[string]map[string]bool{},
	}
	for _, client := range c.Clients {
		pod := client.Pods[reach.Base]
		if pod == nil || client.Kind != reach.Workload && client.Kind != reach.GatewayClient {
			continue
		}
		var e traffic.Evidence
		if pod.HasProxy() {
			e = p.coverage.Of(pod.Proxy())
		} else if pod.Ambient && !p.coverage.IncludesAmbient() {
			e.Status = traffic.NamespaceMissing
		}
		if e.Status > traffic.Silent {
			p.uncovered.Add(client.ID)
			p.evidence[client.ID] = e
		}
	}
	return p
}

// findNamedPorts returns the addresses in the clients' configuration, by host.
func (c *classifier) findNamedPorts() map[string][]namedPort {
	base, head := c.Networks[reach.Base].Mesh, c.Networks[reach.Head].Mesh
	ids := map[dependency.Client][]int{}
	for _, client := range c.Clients {
		if client.Kind == reach.Workload {
			name := dependency.ClientOf(client.Pods[reach.Head].Pod)
			ids[name] = append(ids[name], client.ID)
		}
	}
	named := map[string][]namedPort{}
	// The name of a removed host resolves only in the base.
	after := dependency.New(head, nil)
	kept := slices.DeleteFunc(dependency.New(base, nil).Named(), func(r dependency.Record) bool { return !after.Keeps(r) })
	for _, r := range slices.Concat(kept, after.Named()) {
		for _, id := range ids[r.Client] {
			named[r.Host] = append(named[r.Host], namedPort{id, r.Port})
		}
	}
	return named
}

// namingClients selects the clients whose configuration has the address of a request.
func (c *classifier) namingClients(v *verdict, clients reach.Set) (selected reach.Set) {
	for _, named := range c.namedPorts()[serviceHost(hostOf(&v.Difference))] {
		if clients.Has(named.client) && (named.port == 0 || named.port == v.Request.Port) {
			selected.Add(named.client)
		}
	}
	return selected
}

// presumedSenders selects the unobserved clients that name the host of a request, or that the traffic data does not cover.
func (c *classifier) presumedSenders(v *verdict, unobserved reach.Set) (senders reach.Set) {
	p := c.presumptions()
	senders = c.namingClients(v, unobserved)
	for id := range unobserved.Intersect(p.uncovered).Without(senders).All {
		pod := c.Clients[id].Pods[reach.Base]
		e := p.evidence[id]
		switch {
		case e.Status != traffic.NamespaceMissing && c.serverWouldReport(v, pod):
		case e.Status == traffic.Disabled:
			c.blockOnTelemetry(v, pod, e.DisabledBy)
		default:
			senders.Add(id)
			p.assume(pod, e.Status)
		}
	}
	return senders
}

func (c *classifier) serverWouldReport(v *verdict, client *dataplane.Pod) bool {
	server := v.Before.Worst.Last().Flow.At
	return server.HasProxy() && server != client && c.traffic.HasServerReports() &&
		!c.presumptions().coverage.OmitsServer(v.Before.Worst.Backend().Host)
}

// blockOnTelemetry adds a gap if a Telemetry resource keeps requests of this protocol out of the traffic data.
func (c *classifier) blockOnTelemetry(v *verdict, pod *dataplane.Pod, disabled traffic.DisabledMetrics) {
	by := disabled.HTTP
	protocol := describeRequest(&v.Difference).Protocol
	if protocol == "tcp" || protocol == "tls" || !pod.IsGateway() && (protocol == "https" || protocol == "grpcs") {
		by = disabled.TCP
	}
	problem, remedy := "disables client metrics", "access logs"
	if disabled.Logs {
		problem, remedy = "filters or disables access logs", "metrics"
	}
	if !by.IsZero() {
		c.gaps.Block("traffic-not-recorded", by,
			"This Telemetry %s in namespace %s, so the traffic data cannot show whether the change affects requests from that namespace. "+
				"Add the clients' %s with --traffic.", effect.Wording(problem), pod.Namespace, effect.Wording(remedy))
	}
}

func (p *presumptions) assume(pod *dataplane.Pod, status traffic.Status) {
	advice := p.coverage.Advice(status)
	if !pod.HasProxy() {
		advice = "These workloads use ambient mode. Add the metrics or access logs of ztunnel."
	}
	if p.assumed[advice] == nil {
		p.assumed[advice] = map[string]bool{}
	}
	p.assumed[advice][pod.Namespace] = true
}

// trafficWarnings name the clients for which the verdict depends on missing or short traffic data.
func (c *classifier) trafficWarnings() (warnings []result.Warning) {
	if c.unobserved.Empty() {
		return nil
	}
	const shown = 5
	p := c.presumptions()
	for _, advice := range slices.Sorted(maps.Keys(p.assumed)) {
		warnings = append(warnings, result.Warning{Text: fmt.Sprintf(
			"The traffic data does not cover the clients in %s, so they are assumed to use every host. %s",
			textui.Examples(slices.Sorted(maps.Keys(p.assumed[advice])), shown), advice)})
	}
	young := map[string]bool{}
	stale := map[string]bool{}
	for id := range c.unobserved.All {
		if pod := c.Clients[id].Pods[reach.Base]; pod.HasProxy() {
			switch e := p.coverage.Of(pod.Proxy()); {
			case e.Status > traffic.Silent, e.UnknownPeriod:
			case e.Period < timeline.Week:
				young[workloadName(pod)] = true
			case e.Idle >= timeline.Week:
				stale[workloadName(pod)] = true
			}
		}
	}
	if len(young) > 0 {
		warnings = append(warnings, result.Warning{Text: "The traffic data has less than 7 days for " +
			textui.Examples(slices.Sorted(maps.Keys(young)), shown) + ", so it can miss infrequent requests that this change affects."})
	}
	if len(stale) > 0 {
		warnings = append(warnings, result.Warning{Text: "The last week of the traffic data has nothing from " +
			textui.Examples(slices.Sorted(maps.Keys(stale)), shown) + ", so it can miss new requests that this change affects."})
	}
	return warnings
}
