package change

import (
	"fmt"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// endedCalls collects the ended calls of the saved traffic that would fail if they resumed.
type endedCalls struct {
	byHost   map[string][]traffic.EndedCall // by naming.ShortName; nil until it is needed
	affected map[string]bool                // by description
}

// noteEndedCalls records the earlier use of a potential failure.
func (c *classifier) noteEndedCalls(v *verdict) {
	if len(c.traffic.EndedCalls()) == 0 {
		return
	}
	if c.ended.byHost == nil {
		c.ended = endedCalls{map[string][]traffic.EndedCall{}, map[string]bool{}}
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
				c.ended.affected[fmt.Sprintf("%s to %s (last seen on %s)", call.Client, call.Host, call.LastDay.Format(time.DateOnly))] = true
			}
		}
	}
}
