package change

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
)

// mayBeRetired reports a workload at 0 replicas. An edit of its service account shows that it is meant to run again.
func mayBeRetired(client *reach.Client) bool {
	before, after := client.Pods[reach.Base], client.Pods[reach.Head]
	return idle.MayBeRetired(after.Pod) && before.ServiceAccount == after.ServiceAccount
}

// splitRetired moves the clients that may be retired to a potential failure, unless they name the host or were observed using it.
// Missing traffic data is no reason to presume otherwise, because a workload without pods reports nothing.
func (c *classifier) splitRetired(v *verdict) []*verdict {
	canBlock := v.category == broken || v.category == passthrough || v.category == uncertain
	if !canBlock || !v.Clients.Overlaps(c.retired) {
		return nil
	}
	retired := v.Clients.Intersect(c.retired)
	needing := c.namingClients(v, retired)
	if c.traffic != nil {
		hosts, _ := c.reportedHosts(v)
		for id := range c.possibleSenders(retired, hosts).All {
			if slices.ContainsFunc(hosts, func(host string) bool { return c.traffic.Called(host, workloadNames(c.Clients[id])) }) {
				needing.Add(id)
			}
		}
	}
	potential := *v
	potential.category = unused
	potential.Clients = retired.Without(needing)
	v.Clients = v.Clients.Without(potential.Clients)
	if potential.Clients.Empty() || v.category != broken {
		return nil
	}
	return []*verdict{&potential}
}
