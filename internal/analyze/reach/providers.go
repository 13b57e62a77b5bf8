package reach

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

// LostProviders returns the connections from proxies to their extension providers, such as trace collectors, that lose their cluster.
// Unlike an application's requests, they cannot become passthrough traffic. One difference has all sidecars that lose a provider.
func (c *Comparison) LostProviders() (list []*Difference) {
	if !dataplane.HasProviderServices(c.Networks[Head].Mesh) {
		return nil
	}
	ofSidecars := map[hostPort]*Difference{}
	for _, client := range slices.Concat(c.Clients[:c.listed], c.waypoints()) {
		if !client.Pods[Base].HasProxy() || !client.Pods[Head].HasProxy() {
			continue
		}
		for _, provider := range c.Networks[Head].UnreachableProviders(client.Pods[Head]) {
			key := hostPort{provider.Host, provider.Port}
			if !c.Networks[Base].HasClusterFor(client.Pods[Base], provider) {
				continue
			}
			if known := ofSidecars[key]; known != nil && client.Kind == Workload {
				known.Clients.Add(client.ID)
				continue
			}
			d := c.lostProvider(client, provider)
			if d == nil {
				continue
			}
			list = append(list, d)
			if client.Kind == Workload {
				ofSidecars[key] = d
			}
		}
	}
	return list
}

// waypoints returns a client, without an ID, for each waypoint that both meshes have.
func (c *Comparison) waypoints() (clients []*Client) {
	byName := map[string]*Client{}
	for _, pod := range c.Networks[Head].Pods() {
		if !pod.IsWaypoint() {
			continue
		}
		name := WorkloadName(pod)
		if byName[name] == nil {
			byName[name] = &Client{Kind: System, Pods: [2]*dataplane.Pod{c.Networks[Base].Pod(pod.Source()), pod}}
			clients = append(clients, byName[name])
		}
		byName[name].Replicas++
	}
	return clients
}

// lostProvider returns nil if the connection was known to fail already.
func (c *Comparison) lostProvider(client *Client, provider dataplane.Provider) *Difference {
	d := &Destination{Request: provider.Request()}
	if !c.wants(d) {
		return nil
	}
	if client.Kind != Workload { // the proxy itself is the client, not those whose requests it forwards
		client = &Client{Kind: System, Pods: client.Pods, Replicas: client.Replicas}
		for side, pod := range client.Pods {
			client.Sources[side] = pod.Source()
			client.Sources[side].External = false
			client.Sources[side].System = dataplane.SystemClient(WorkloadName(pod))
		}
	}
	var summaries [2]Summary
	for side, network := range c.Networks {
		paths, _ := network.Trace(client.Request(d.Request, side)) // both meshes have the client
		summaries[side] = Summarize(paths)
	}
	if summaries[Base].AlwaysFails() && c.Networks[Base].Doubt(summaries[Base].Worst).Text == "" {
		return nil
	}
	if client.Kind == System {
		c.addClient(client)
	}
	return &Difference{
		Destination: d, Request: client.Request(d.Request, Base), Client: client, Clients: SetOf(client.ID),
		Before: summaries[Base], After: summaries[Head],
	}
}
