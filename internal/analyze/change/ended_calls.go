package change

import (
	"fmt"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// endedCalls collects the ended calls of the saved traffic that would fail if they resumed.
type endedCalls struct {
	byHost   map[string][]traffic.EndedCall // by naming.ShortName; nil until it is needed
	affected map[string]bool                // by description
}

func (e *endedCalls) add(call traffic.EndedCall) {
	if e.affected == nil {
		e.affected = map[string]bool{}
	}
	e.affected[fmt.Sprintf("%s to %s (last seen on %s)", call.Client, call.Host, call.LastDay.Format(time.DateOnly))] = true
}

// noteEndedCalls records the earlier use of a potential failure.
func (c *classifier) noteEndedCalls(v *verdict) {
	if len(c.traffic.EndedCalls()) == 0 {
		return
	}
	if c.ended.byHost == nil {
		c.ended.byHost = map[string][]traffic.EndedCall{}
		for _, call := range c.traffic.EndedCalls() {
			host := naming.ShortName(call.Host)
			c.ended.byHost[host] = append(c.ended.byHost[host], call)
		}
	}
	d := v.Destination
	isRemoved := d.Service != "" && c.Networks[reach.Head].In(v.Request.Source.Cluster).Service(d.Namespace, d.Service) == nil
	hosts, _ := c.witnesses.ReportedHosts(v.request())
	for _, host := range hosts {
		for _, call := range c.ended.byHost[naming.ShortName(host)] {
			clients := c.byWorkload[call.Client]
			isRetired := len(clients) == 0
			if v.Clients.Overlaps(reach.SetOf(clients...)) || isRetired && isRemoved {
				c.ended.add(call)
			}
		}
	}
}

// noteEndedCallsOfAbsentClients covers the namespaces whose workloads the input lacks. Elsewhere, an absent client is retired.
func (c *classifier) noteEndedCallsOfAbsentClients() {
	if c.standIns == nil || len(c.traffic.EndedCalls()) == 0 {
		return
	}
	lacksWorkloads := map[string]bool{}
	for _, client := range c.Clients {
		if client.IsAssumed() {
			lacksWorkloads[client.Sources[reach.Head].Namespace] = true
		}
	}
	for _, call := range c.traffic.EndedCalls() {
		namespace, name, _ := strings.Cut(call.Client, "/")
		isAbsent := lacksWorkloads[namespace] && len(c.byWorkload[call.Client]) == 0
		if isAbsent && c.standIns.losesRequests(dependency.Client{Namespace: namespace, Name: name}, call.Host) {
			c.ended.add(call)
		}
	}
}
