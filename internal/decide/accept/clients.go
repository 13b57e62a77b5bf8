package accept

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// potentialClients is the item of "from" that covers every client that is not known to send the requests.
const potentialClients = "(potential clients)"

// hasPotentialClients reports whether the analysis distinguishes the clients that are known to send a failing request.
func hasPotentialClients(c *result.CallChange) bool {
	isUnattributed := c.Seen && len(c.KnownClients) == 0
	return c.Fate == result.CallFails && c.From.Kind != result.Router && c.From.Name != string(dataplane.APIServer) && !isUnattributed
}

// isKnownClient ignores telemetry, because every new proxy sends it to the same hosts.
func isKnownClient(c *result.CallChange, client string) bool {
	return slices.ContainsFunc(c.KnownClients, func(known result.KnownClient) bool {
		return !known.Telemetry && matchesClient(known.Client, client)
	})
}

// coversClient reports whether a "from" list, which can be empty, covers one client of a request.
func coversClient(from []string, c *result.CallChange, client string) bool {
	return slices.ContainsFunc(orAny(from), func(pattern string) bool {
		if pattern == potentialClients {
			return hasPotentialClients(c) && !isKnownClient(c, client)
		}
		return matchesClient(pattern, client)
	})
}

// deletesDestination reports a request that fails for any client, including one that another change adds.
func deletesDestination(d *result.Diff, c *result.CallChange) bool {
	hasNoPods := c.After.Reason == dataplane.NoEndpoints || c.After.Reason == dataplane.NoHealthyUpstream
	return c.After.Reason == dataplane.NoServicePort || slices.ContainsFunc(d.Inputs, func(in result.Input) bool {
		kind := in.Ref().Kind
		isDestination := kind == "Service" || kind == "ServiceEntry" || hasNoPods && effect.IsWorkload(kind)
		return in.Change == "removed" && isDestination && slices.Contains(c.Causes, in.ID)
	})
}

// clientsOfEntry returns the "from" list for all clients of a request. For a deleted destination, the list depends only on the
// known clients. It then survives a rebase onto other workloads, unless they need the host.
func clientsOfEntry(d *result.Diff, c *result.CallChange, group result.ClientGroup) []string {
	if !hasPotentialClients(c) || !deletesDestination(d, c) {
		return group.Patterns
	}
	known := slices.DeleteFunc(slices.Clone(group.Clients), func(client string) bool { return !isKnownClient(c, client) })
	return append(known, potentialClients)
}
