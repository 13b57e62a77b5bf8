package change

import (
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// podsByClient counts the running pods of each workload. Unlike the clients of a comparison, it includes the added workloads.
func podsByClient(network *dataplane.Network) map[string]int {
	pods := map[string]int{}
	for _, pod := range network.Pods() {
		if !pod.Idle {
			pods[reach.WorkloadName(pod)]++
		}
	}
	return pods
}

// clientCounter counts the pods in sets of clients.
type clientCounter struct {
	clients               []*reach.Client
	replicaBits           [32]reach.Set // the running clients whose number of replicas has each bit, for summing 64 clients at a time
	idle, removedGateways reach.Set
}

func newClientCounter(clients []*reach.Client) *clientCounter {
	c := &clientCounter{clients: clients}
	for id, client := range clients {
		pod := client.Pods[reach.Head]
		if pod != nil && pod.Idle {
			c.idle.Add(id)
			continue
		}
		for bit := range c.replicaBits {
			if client.Replicas>>bit&1 == 1 {
				c.replicaBits[bit].Add(id)
			}
		}
		if client.Kind == reach.GatewayClient && pod == nil {
			c.removedGateways.Add(id)
		}
	}
	return c
}

// count assumes one pod for each outsider, which is a client that only the traffic data has.
func (c *clientCounter) count(clients reach.Set, outsiders int) (pods, idleWorkloads int) {
	for bit, withBit := range c.replicaBits {
		pods += clients.CountIn(withBit) << bit
	}
	return pods + outsiders, clients.CountIn(c.idle)
}
