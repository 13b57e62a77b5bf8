package effect

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// IsLost reports whether a change of a request matches --fail-on lost. Passthrough does so only for a request that is in use.
func IsLost(c *result.CallChange) bool {
	return c.Fate == result.CallFails || c.Fate == result.CallPassedOn && (c.Seen || c.Presumed)
}

// IsServerDenial reports whether a failure comes from a policy at the server, which applies however the client addresses that server.
func IsServerDenial(reason result.OutcomeReason) bool {
	return reason == result.DeniedByPolicy || reason == "InvalidToken" || reason == "NoFilterChain" || reason == "BlockedByNetworkPolicy"
}

// NeedsServiceEntry reports a request to an external host that was passthrough traffic, and that REGISTRY_ONLY now blocks.
// The host is "*" for all hosts that neither the manifests nor the traffic data name.
func NeedsServiceEntry(c *result.CallChange) bool {
	isBlocked := c.Fate == result.CallFails && c.Before.Fate == "passed on" && c.After.Reason == "RegistryOnly"
	return isBlocked && !strings.Contains(c.Host, ".svc.") && len(c.MissingImports) == 0
}

// IsToUnlistedHosts reports the request that stands for all unnamed hosts that need a ServiceEntry.
func IsToUnlistedHosts(c *result.CallChange) bool { return c.Host == "*" && NeedsServiceEntry(c) }
