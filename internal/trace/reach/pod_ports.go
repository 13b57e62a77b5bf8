package reach

import (
	"context"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// comparePodPorts traces the connections that a NetworkPolicy allows to a port without a Service, such as a replication port, if
// ztunnel carries them after the change. Such a connection needs port 15008 too, and no request to a Service shows its loss.
func (c *Comparison) comparePodPorts(ctx context.Context, visit func(*Difference)) error {
	var all, changed []*Client
	for _, client := range c.Clients {
		if client.Kind != Workload || client.IsAssumed() || c.Networks[Head].In(client.Pods[Head].Cluster).NetworkPolicies() == nil {
			continue
		}
		all = append(all, client)
		if c.options.Exhaustive || c.changesTunnels(client) {
			changed = append(changed, client)
		}
	}
	if len(changed) == 0 || !slices.ContainsFunc(all, func(client *Client) bool { return client.Pods[Head].Ambient }) {
		return nil
	}
	seen := map[hostPort]bool{}
	for _, r := range c.Networks[Head].SystemRequests() { // the client of a scraped port is Prometheus
		seen[hostPort{r.Host, r.Port}] = true
	}
	for _, server := range all {
		pod, clients := server.Pods[Head], changed
		if !pod.InMesh() || pod.Idle || pod.Placeholder() || server.Renamed() {
			continue
		}
		if slices.Contains(changed, server) {
			clients = all
		}
		for _, port := range c.Networks[Head].PortsWithoutService(pod) {
			request := dataplane.Request{Scheme: dataplane.TCP, Host: pod.PodHost(), Port: port, FromPeer: true}
			d := &Destination{Request: request, AllowedPort: true}
			if seen[d.hostPort()] || !c.wants(d) {
				continue
			}
			seen[d.hostPort()] = true
			if err := c.compareTunnels(clients, pod, d, visit); err != nil {
				return err
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// changesTunnels reports whether the change can affect which NetworkPolicies apply to a workload's tunnels.
func (c *Comparison) changesTunnels(client *Client) bool {
	before, after := client.Pods[Base], client.Pods[Head]
	return before.Ambient != after.Ambient || before.HasProxy() != after.HasProxy() || !maps.Equal(before.Labels, after.Labels) ||
		c.Networks[Base].NetworkPolicyDigest(before) != c.Networks[Head].NetworkPolicyDigest(after)
}

// compareTunnels visits the working connections to a server's port that fail only because their tunnel is denied.
func (c *Comparison) compareTunnels(clients []*Client, server *dataplane.Pod, d *Destination, visit func(*Difference)) error {
	for _, client := range clients {
		pod := client.Pods[Head]
		if !pod.Ambient || pod.Cluster != server.Cluster || !c.Networks[Head].AllowsOnlyWithoutTunnel(pod, server, d.Request.Port) {
			continue
		}
		summaries, err := c.traceBoth(client.Request(d.Request, Base), client.Request(d.Request, Head))
		if err != nil {
			return err
		}
		if summaries[Base].Failed() == 0 && summaries[Head].Worst.Outcome.Reason == dataplane.BlockedByNetworkPolicy {
			visit(&Difference{
				Destination: d, Request: client.Request(d.Request, Base), Client: client, Clients: SetOf(client.ID),
				Before: summaries[Base], After: summaries[Head],
			})
		}
	}
	return nil
}
