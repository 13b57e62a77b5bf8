package expect

import (
	"net/http"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// NeedsCauses reports whether the verdict of Judge depends on the causes of an explanation, and not only on its outcomes.
func NeedsCauses(c *Call, e *result.Explanation) bool {
	readsCauses := func(o result.Other) bool { // in isDenial
		return !o.Works && (o.Reason == dataplane.DirectResponse || o.Reason == dataplane.NoCluster)
	}
	return c.Expect.Refused && (readsCauses(result.Other{Outcome: e.Outcome}) || slices.ContainsFunc(e.Others, readsCauses))
}

// isDenial reports whether the configuration rejects a request on purpose. After any other failure is repaired, the request works.
// NeedsCauses must list each reason for which it reads the causes.
func isDenial(o *result.Other) bool {
	if have := EndingOf(&o.Outcome); o.Works || have.Unreached || len(have.AnsweredBy) > 0 {
		return false
	}
	isCausedBy := func(kinds ...string) bool { return len(o.Why) > 0 && slices.Contains(kinds, o.Why[0].Object.Kind) }
	switch o.Reason {
	case dataplane.DeniedByPolicy, dataplane.InvalidToken, dataplane.NoFilterChain, dataplane.PlaintextToStrictVM,
		dataplane.BlockedByNetworkPolicy, dataplane.RegistryOnly, dataplane.NoRoute, dataplane.FaultInjected,
		dataplane.InvalidRequest, dataplane.BalancerRequiresTLS:
		return true
	case dataplane.DirectResponse: // these kinds get one only for lack of a valid backend
		return !isCausedBy("HTTPRoute", "GRPCRoute")
	case dataplane.NoCluster: // the Gateway API requires rejecting the connections to a backend without a ReferenceGrant
		return isCausedBy("TLSRoute", "TCPRoute")
	case dataplane.RejectedByProxy: // such as a missing client certificate or a rate limit; UO is a circuit breaker
		return o.Status < http.StatusInternalServerError && o.Flag != "UO"
	default:
		return false
	}
}
