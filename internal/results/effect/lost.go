package effect

import (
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
