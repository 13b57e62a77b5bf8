package gate

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// largestOfWorkloads returns the largest proxy of each workload that only one side has.
func largestOfWorkloads(list []result.OneSided) (largest []*result.OneSided) {
	positions := map[string]int{}
	for i := range list {
		one := &list[i]
		if one.Left > 0 || one.AssumedGateway || one.WithoutProxy > 0 {
			continue
		}
		position, isListed := positions[one.WorkloadName()]
		switch {
		case !isListed:
			positions[one.WorkloadName()] = len(largest)
			largest = append(largest, one)
		case one.Bytes.Total > largest[position].Bytes.Total:
			largest[position] = one
		}
	}
	return largest
}

// predecessors pairs each added workload with at most one removed workload that it replaces, such as the last version of a Job.
// Both have the same kind of proxy, and the same namespace or name. The most similar names are paired first, then the closest sizes.
func predecessors(added, removed []*result.OneSided) map[*result.OneSided]*result.OneSided {
	type pair struct {
		added, removed *result.OneSided
		prefix         int
		distance       int64 // in bytes
	}
	var pairs []pair
	for _, a := range added {
		for _, r := range removed {
			isMoved := a.Workload != "" && a.Workload == r.Workload
			isComparable := a.Kind == r.Kind && a.Cluster == r.Cluster
			if isComparable && (a.Namespace == r.Namespace || isMoved) {
				distance := max(a.Bytes.Total-r.Bytes.Total, r.Bytes.Total-a.Bytes.Total)
				pairs = append(pairs, pair{a, r, commonPrefixLength(a.Workload, r.Workload), distance})
			}
		}
	}
	slices.SortStableFunc(pairs, func(x, y pair) int { return cmp.Or(y.prefix-x.prefix, cmp.Compare(x.distance, y.distance)) })
	predecessor := map[*result.OneSided]*result.OneSided{}
	isReplaced := map[*result.OneSided]bool{}
	for _, p := range pairs {
		if predecessor[p.added] == nil && !isReplaced[p.removed] {
			predecessor[p.added] = p.removed
			isReplaced[p.removed] = true
		}
	}
	return predecessor
}

func commonPrefixLength(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}
