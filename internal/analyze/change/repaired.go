package change

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// symptom reports whether a request differs from the base mesh in one respect.
type symptom func(base, other *reach.Summary) bool

// symptoms are in the order in which they decide a finding. Status codes and flags come last, because a mesh
// that is reduced to some namespaces can lack a listener, which changes them.
var symptoms = []symptom{
	func(base, other *reach.Summary) bool { return increased(other.Failed(), base.Failed()) },
	failsMore,
	failsOrLeavesMesh,
	func(base, other *reach.Summary) bool {
		return reach.CompareShares(base.UndeclaredPort, other.UndeclaredPort) != 0
	},
	func(base, other *reach.Summary) bool {
		return base.Worst.LackingListener() == nil && other.Worst.LackingListener() != nil
	},
	func(base, other *reach.Summary) bool {
		return !slices.Equal(base.Filters, other.Filters) || len(other.Worst.EditedFilters(base.Worst)) > 0
	},
	func(base, other *reach.Summary) bool {
		return reach.CompareShares(base.Authorized, other.Authorized) != 0
	},
	func(base, other *reach.Summary) bool {
		redeclared, _ := reach.RedeclaredBackend(base, other)
		return redeclared != nil
	},
	func(base, other *reach.Summary) bool {
		_, _, changed := reach.ChangedHandling(base, other)
		return changed
	},
	isRerouted,
	func(base, other *reach.Summary) bool { return base.Worst.Outcome.Reason != other.Worst.Outcome.Reason },
}

// failsMore reports whether more requests fail, or have an unknown outcome. Passthrough traffic does not fail.
func failsMore(base, other *reach.Summary) bool {
	return increased(base.Failed(), other.Failed()) || increased(base.Shares[dataplane.Unknown], other.Shares[dataplane.Unknown])
}

func failsOrLeavesMesh(base, other *reach.Summary) bool {
	return failsMore(base, other) || increased(base.Passthrough(), other.Passthrough())
}

// isRerouted is false for a request that fails instead, so that a route and the subset that it needs are causes together.
func isRerouted(base, other *reach.Summary) bool {
	return !base.SameRouting(other) && !increased(base.Failed(), other.Failed())
}

// repairTest returns a test for whether a request no longer has the symptom that a verdict reports, for one of its clients.
// Other differences do not matter: a new weight is no cause of a denial. It returns nil if the traces show no symptom.
func repairTest(v *verdict, base *dataplane.Network) func(*reach.Client, *dataplane.Network) bool {
	candidates := symptoms
	if v.bypassedGateway != "" && v.category != passthrough {
		candidates = []symptom{bypassesEgress}
	} else if v.category == rerouted {
		candidates = []symptom{isRerouted}
	}
	first := slices.IndexFunc(candidates, func(has symptom) bool { return has(&v.Before, &v.traced) })
	hasNewFault := v.NewFault != nil && !increased(v.Before.Failed(), v.traced.Failed())
	if first < 0 && !hasNewFault {
		return nil
	}
	return func(client *reach.Client, network *dataplane.Network) bool {
		got, ok := trace(network, client.Request(v.Request, reach.Head))
		if !ok { // the workload has its old name again
			got, ok = trace(network, client.Request(v.Request, reach.Base))
		}
		switch {
		case !ok:
			return false
		case hasNewFault:
			return dataplane.NewFault(base, v.Before.Paths, network, got.Paths) == nil
		case v.category == broken && increased(v.Before.Failed(), got.Failed()):
			return false
		}
		return !candidates[first](&v.Before, &got)
	}
}
