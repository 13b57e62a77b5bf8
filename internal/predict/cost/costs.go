package cost

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
)

const (
	largestRows = 10
	minMerged   = 6 // fewer similar resources are listed separately
	// namespacePercent is the share of the total from which a namespace's resources are not merged with those of others.
	namespacePercent = 5
)

// Costs closes the ledger. The audit must be complete.
func (l *Ledger) Costs(a *result.Audit, m *mesh.Mesh) *result.Costs {
	l.shared.applyAll()
	for i := range a.Services {
		s := &a.Services[i]
		owner := l.service(s.Ref)
		owner.total += s.Total
		owner.addService(s, m)
	}
	for _, r := range a.Remainder {
		l.remainder(r.Name).total += r.Total
	}
	out := &result.Costs{
		MeanServices: a.MeanServices(), Other: map[string]int64{}, LargeMessages: largeMessages(a, istiodRequestLimit(m)),
		Resources: make([]result.ResourceCost, 0, len(l.accounts)), Largest: []result.ResourceCost{},
	}
	var accounts []*account
	for _, owner := range l.accounts {
		if owner.object.Kind != "" {
			owner.object = m.Editable(owner.object)
			accounts = append(accounts, owner)
		} else if owner.total != 0 {
			out.Other[owner.object.Name] = owner.total
		}
	}
	slices.SortFunc(accounts, largestFirst)
	out.UnusedSubsets = unusedSubsets(accounts, m)
	settle(accounts)
	accounts = slices.DeleteFunc(accounts, func(owner *account) bool { return owner.total == 0 })
	slices.SortFunc(accounts, largestFirst)
	groups := acrossNamespaces(similar(accounts), a.Mesh.Totals.Bytes)
	slices.SortStableFunc(groups, func(x, y []*account) int { return cmp.Compare(totalOf(y), totalOf(x)) })
	rows := map[*account]int{}
	for i, group := range remaindersLast(groups[:min(len(groups), largestRows)]) {
		out.Largest = append(out.Largest, describe(len(a.Proxies) > 1, group...))
		for _, owner := range group {
			rows[owner] = i + 1
		}
	}
	for _, owner := range accounts {
		resource := describe(len(a.Proxies) > 1, owner)
		resource.LargestRow = rows[owner]
		out.Resources = append(out.Resources, resource)
	}
	l.addNamespaces(out, a)
	markOutsideMesh(out, m)
	return out
}

// remaindersLast moves the groups that span namespaces to the end, because they suggest no action.
func remaindersLast(groups [][]*account) [][]*account {
	var local, remainders [][]*account
	for _, group := range groups {
		if slices.ContainsFunc(group, func(a *account) bool { return a.object.Namespace != group[0].object.Namespace }) {
			remainders = append(remainders, group)
		} else {
			local = append(local, group)
		}
	}
	return append(local, remainders...)
}

// markOutsideMesh considers all pods, not only those of the selected proxies.
func markOutsideMesh(c *result.Costs, m *mesh.Mesh) {
	outside := map[string]bool{}
	for i := range c.Resources {
		if object := &c.Resources[i].Object; object.Kind == "Service" {
			outside[object.Namespace] = true
		}
	}
	for _, view := range m.Views {
		delete(outside, view.Namespace)
	}
	for _, cluster := range m.Clusters {
		for i := range cluster.Snapshot.Pods {
			if pod := &cluster.Snapshot.Pods[i]; pod.Proxy != nil || mesh.IsAmbient(pod) {
				delete(outside, pod.Namespace)
			}
		}
	}
	for i := range c.Namespaces {
		c.Namespaces[i].OutsideMesh = outside[c.Namespaces[i].Name]
	}
}

func largestFirst(x, y *account) int {
	if x.total != y.total {
		return cmp.Compare(y.total, x.total)
	}
	a, b := &x.object, &y.object
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name),
		cmp.Compare(a.Cluster, b.Cluster))
}

func totalOf(accounts []*account) (total int64) {
	for _, a := range accounts {
		total += a.total
	}
	return total
}

// settle gives the bytes that depend on two resources to the larger one. The largest resource is then charged with
// everything that its removal saves. The accounts are sorted by largestFirst.
func settle(accounts []*account) {
	size := map[*account]int64{}
	accounts = slices.DeleteFunc(slices.Clone(accounts), func(a *account) bool { return a.joint == nil })
	for _, group := range similar(accounts) {
		together := map[*account]int64{} // many small policies on one gateway count as one large policy
		for _, a := range group {
			for other, bytes := range a.joint {
				together[other] += bytes
			}
		}
		for _, a := range group {
			size[a] = a.total
			for other := range a.joint {
				size[a] = max(size[a], together[other])
			}
		}
	}
	slices.SortStableFunc(accounts, func(x, y *account) int { return cmp.Compare(size[x], size[y]) })
	for _, a := range accounts {
		for other, bytes := range a.joint {
			if other.total >= size[a] {
				other.total, a.total = other.total+bytes, a.total-bytes
				other.subsetCount, other.unusedCount = other.subsetCount+a.subsetCount, other.unusedCount+a.unusedCount
			}
		}
	}
}

// similar groups the accounts of one kind and namespace, except for those above twice the median size.
// The accounts are sorted by largestFirst.
func similar(accounts []*account) (groups [][]*account) {
	byPlace := map[[2]string][]*account{}
	for _, a := range accounts {
		place := [2]string{a.object.Kind, a.object.Namespace}
		byPlace[place] = append(byPlace[place], a)
	}
	for _, a := range accounts {
		place := [2]string{a.object.Kind, a.object.Namespace}
		if rest := byPlace[place]; len(rest) >= minMerged && a.total <= 2*rest[len(rest)/2].total {
			groups, byPlace[place] = append(groups, rest), nil
		} else if len(rest) > 0 {
			groups, byPlace[place] = append(groups, rest[:1]), rest[1:]
		}
	}
	return groups
}

// acrossNamespaces merges the unremarkable groups of each kind, which would otherwise hide the resources that stand out.
// The groups are sorted by their largest account.
func acrossNamespaces(groups [][]*account, total int64) (out [][]*account) {
	byKind, totals := map[string][][]*account{}, map[string]int64{}
	for _, group := range groups {
		kind := group[0].object.Kind
		byKind[kind], totals[kind] = append(byKind[kind], group), totals[kind]+totalOf(group)
	}
	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		var ordinary [][]*account
		for _, group := range byKind[kind] {
			if median := byKind[kind][len(byKind[kind])/2]; group[0].total <= 2*median[0].total && 4*totalOf(group) < totals[kind] {
				ordinary = append(ordinary, group)
			} else {
				out = append(out, group)
			}
		}
		if len(ordinary) > largestRows {
			ordinary = mergeOrdinary(ordinary, total)
		}
		out = append(out, ordinary...)
	}
	return out
}

// mergeOrdinary returns a group for each namespace that causes at least 5% of the total, and one group for all others.
func mergeOrdinary(groups [][]*account, total int64) (out [][]*account) {
	accounts := slices.Concat(groups...)
	byNamespace := map[string][]*account{}
	for _, a := range accounts {
		byNamespace[a.object.Namespace] = append(byNamespace[a.object.Namespace], a)
	}
	separate := map[string]bool{}
	for _, namespace := range slices.Sorted(maps.Keys(byNamespace)) {
		if group := byNamespace[namespace]; 100*totalOf(group) >= namespacePercent*total {
			separate[namespace] = true
			out = append(out, group)
		}
	}
	rest := slices.DeleteFunc(accounts, func(a *account) bool { return separate[a.object.Namespace] })
	if len(rest) > 0 {
		out = append(out, rest)
	}
	return out
}

// unusedSubsets also counts the subsets of each account.
func unusedSubsets(accounts []*account, m *mesh.Mesh) (out []result.UnusedSubsets) {
	routed := map[subset]bool{}
	for _, view := range m.Views {
		for _, vs := range view.VirtualServices {
			for _, d := range routespec.Destinations(vs.Spec) {
				routed[subset{d.GetHost(), d.GetSubset()}] = true
			}
		}
	}
	for _, a := range accounts {
		if len(a.subsets) == 0 {
			continue
		}
		sizes, used, unused := map[string]int64{}, map[string]bool{}, result.UnusedSubsets{Object: a.object}
		for s, bytes := range a.subsets { // a rule for a wildcard has several hosts
			sizes[s.name], used[s.name] = sizes[s.name]+bytes, used[s.name] || routed[s]
		}
		for _, name := range slices.Sorted(maps.Keys(sizes)) {
			if !used[name] {
				unused.Names, unused.Total = append(unused.Names, name), unused.Total+sizes[name]
			}
		}
		if a.subsetCount, a.unusedCount = len(sizes), len(unused.Names); a.unusedCount > 0 {
			out = append(out, unused)
		}
	}
	slices.SortStableFunc(out, func(x, y result.UnusedSubsets) int { return cmp.Compare(y.Total, x.Total) })
	return out
}

func (l *Ledger) addNamespaces(out *result.Costs, a *result.Audit) {
	out.Namespaces = []result.NamespaceCost{}
	positions, hasSidecar := map[string]int{}, map[string]bool{}
	namespace := func(name string) *result.NamespaceCost {
		if _, found := positions[name]; !found {
			positions[name] = len(out.Namespaces)
			out.Namespaces = append(out.Namespaces, result.NamespaceCost{Name: name})
		}
		return &out.Namespaces[positions[name]]
	}
	for i := range a.Scopes {
		hasSidecar[a.Scopes[i].ID] = !a.Scopes[i].By.IsZero()
	}
	for i := range a.Groups {
		g := &a.Groups[i]
		n := namespace(g.Namespace)
		n.Proxies, n.Received = n.Proxies+g.Proxies, n.Received+int64(g.Proxies)*g.Bytes.Total
		if g.Kind != result.Sidecar {
			continue
		}
		if out.Sidecars += g.Proxies; hasSidecar[g.Scope] {
			out.Scoped += g.Proxies
		} else {
			n.Unscoped += g.Proxies
		}
	}
	for i := range a.Proxies {
		namespace(a.Proxies[i].Namespace).MemoryBytes += a.Proxies[i].Memory.StartBytes
	}
	for i := range out.Resources {
		namespace(out.Resources[i].Object.Namespace).Caused += out.Resources[i].Total
	}
	for name, bytes := range l.podBytes {
		namespace(name).Caused += bytes
	}
	slices.SortFunc(out.Namespaces, func(x, y result.NamespaceCost) int {
		return cmp.Or(cmp.Compare(y.Received+y.Caused, x.Received+x.Caused), cmp.Compare(x.Name, y.Name))
	})
}
