package reach

import (
	"context"
	"slices"
)

// DifferencesFor is like Differences, for the requests that enter through a gateway and for those of each workload to some hosts.
// Its work grows with the number of those hosts, not with the product of clients and destinations.
// The meshes must have the same workloads, because clients are compared only by their fingerprints.
func (c *Comparison) DifferencesFor(ctx context.Context, hostsOf func(*Client) []string, visit func(*Difference)) error {
	byHost := map[string][]*Client{}
	for _, client := range c.Clients {
		switch client.Kind {
		case GatewayClient:
			c.destinations = append(c.destinations, c.gatewayDestinations(client)...)
		case Workload:
			for _, host := range slices.Compact(slices.Sorted(slices.Values(hostsOf(client)))) {
				byHost[host] = append(byHost[host], client)
			}
		default:
		}
	}
	c.destinations = append(c.destinations, c.meshDestinations(newConfigIndex())...)
	for i := 0; i < len(c.destinations); i++ { // the list can grow
		if err := ctx.Err(); err != nil {
			return err
		}
		if c.options.Progress != nil {
			c.options.Progress(i, len(c.destinations))
		}
		d := c.destinations[i]
		clients := byHost[d.Name()]
		if d.client != nil {
			clients = []*Client{d.client}
		}
		groups, err := (&grouper{Comparison: c}).appendIndividuals(nil, clients, d)
		if err != nil {
			return err
		}
		for _, g := range groups {
			if err := c.compare(ctx, d, g, visit); err != nil {
				return err
			}
		}
	}
	return nil
}
