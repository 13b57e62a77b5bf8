package reach

import (
	"context"
	"iter"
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

// MeshDestinations yields the destinations of clients inside the cluster that the change can affect. Call it after Differences.
func (c *Comparison) MeshDestinations() iter.Seq[*Destination] {
	return func(yield func(*Destination) bool) {
		for _, d := range c.destinations {
			if d.client == nil && !yield(d) {
				return
			}
		}
	}
}

// Explore visits the requests from one client to a destination, whether or not their outcomes differ. The client need not be listed.
func (c *Comparison) Explore(ctx context.Context, client *Client, d *Destination, visit func(*Difference)) error {
	e := explorer{networks: c.Networks[:], sources: client.Sources[:], destination: d, budget: c.options.Budget}
	e.limited = func(Limit) {} // the search for the listed clients reports the limits of a destination
	e.visit = func(t *Trace) {
		visit(&Difference{
			Destination: d, Request: t.Request, Client: client, Clients: SetOf(client.ID),
			Before: Summarize(t.Paths[Base]), After: Summarize(t.Paths[Head]),
		})
	}
	return e.run(ctx)
}
