package precedence

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Order has an assumed creation time for each competing resource. The times are negative, so that they precede all real ones.
type Order map[result.Ref]int64

// byName is istiod's order for Istio resources of the same age.
func byName(a, b result.Ref) int {
	return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Namespace, b.Namespace),
		strings.Compare(a.Kind, b.Kind), strings.Compare(a.Cluster, b.Cluster))
}

// byNamespace is the order of the Gateway API for resources of the same age.
func byNamespace(a, b result.Ref) int {
	return cmp.Or(strings.Compare(a.Namespace, b.Namespace), byName(a, b))
}

// Orders returns the orders to try besides the prediction's. Together with it, they have each pair in both orders,
// and the edited resources both before and after all others.
func (c *Contest) Orders() (orders []Order) {
	members := map[result.Ref]bool{}
	for _, pair := range c.Pairs {
		members[identity(pair[0])] = true
		members[identity(pair[1])] = true
	}
	var edited, others []result.Ref
	sorted := slices.SortedFunc(maps.Keys(members), byName)
	for _, ref := range sorted {
		if c.edited[ref] {
			edited = append(edited, ref)
		} else {
			others = append(others, ref)
		}
	}
	var tried []Order
	// istiod's rule for equal ages depends on the kind. Unless the rules agree, the prediction's order is not among those below.
	if predicted := orderOf(sorted); c.agree(predicted, orderOf(slices.SortedFunc(maps.Keys(members), byNamespace))) {
		tried = append(tried, predicted)
	}
	for _, order := range []Order{orderOf(edited, others), orderOf(others, reversed(edited)), orderOf(reversed(others), reversed(edited))} {
		if !slices.ContainsFunc(tried, func(earlier Order) bool { return c.agree(order, earlier) }) {
			tried = append(tried, order)
			orders = append(orders, order)
		}
	}
	return orders
}

func reversed(list []result.Ref) []result.Ref {
	list = slices.Clone(list)
	slices.Reverse(list)
	return list
}

// orderOf takes the resources from the oldest to the newest.
func orderOf(lists ...[]result.Ref) Order {
	all := slices.Concat(lists...)
	order := make(Order, len(all))
	for i, ref := range all {
		order[ref] = int64(i - len(all))
	}
	return order
}

func (c *Contest) agree(a, b Order) bool {
	return !slices.ContainsFunc(c.Pairs, func(pair [2]result.Ref) bool { return a.keeps(pair) != b.keeps(pair) })
}

// keeps reports whether the first resource of a pair is the older one.
func (o Order) keeps(pair [2]result.Ref) bool { return o[identity(pair[0])] < o[identity(pair[1])] }

// Apply returns a copy of a mesh with the assumed creation times.
func (o Order) Apply(mesh *snapshot.Snapshot) *snapshot.Snapshot {
	isMember := func(m *snapshot.Meta) bool { return m.Created == 0 && o[identity(m.Ref())] != 0 }
	out := mesh
	for name, cluster := range mesh.Clusters() {
		dated := cluster.With(isMember, cluster) // copies the tables that have a member
		for _, table := range dated.Tables() {
			for m := range table.All() {
				if isMember(m) {
					m.Created = o[identity(m.Ref())]
				}
			}
		}
		out = out.WithCluster(name, dated)
	}
	return out
}
