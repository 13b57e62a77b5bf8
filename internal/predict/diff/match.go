package diff

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// pair is the proxies that were in one group and are in one group.
type pair struct {
	index      int
	base, head *result.Group
	names      []string // of head
	was        string   // name of one of base
	changed    bool
	idle       int    // number of names that are idle pods
	assumedFor string // see result.Proxy; an assumed sidecar has a pair of its own

	baseAssumed, headAssumed bool // see result.DiffGroup
}

func (p *pair) running() int { return len(p.names) - p.idle }

type proxyName struct{ kind, namespace, name, cluster string }

// workloadKey keeps idle pods apart from running ones, because scaling from zero adds a proxy.
type workloadKey struct {
	proxyName
	idle bool
}

// match pairs the proxies of both sides: by namespace and name, else by
// workload, in order of name, since the pods of a changed template have other
// names. It returns pairs of groups by where the head has them, and the proxies
// that only base or only head has.
func match(base, head *result.Audit) (pairs []pair, gone, come []*result.Proxy) {
	m := matcher{index: map[pairKey]int{}, baseGroups: groupsByID(base), headGroups: groupsByID(head)}
	byName := map[proxyName]*result.Proxy{}
	for i := range base.Proxies {
		byName[nameOf(base, &base.Proxies[i])] = &base.Proxies[i]
	}
	var left []*result.Proxy
	for i := range head.Proxies {
		p := &head.Proxies[i]
		if q := byName[nameOf(head, p)]; q != nil && q.Idle == p.Idle {
			m.add(q, p)
			delete(byName, nameOf(head, p))
			continue
		}
		left = append(left, p)
	}
	byWorkload := map[workloadKey][]*result.Proxy{}
	for i := range base.Proxies {
		if p := &base.Proxies[i]; byName[nameOf(base, p)] != nil {
			byWorkload[workloadOf(base, p)] = append(byWorkload[workloadOf(base, p)], p)
		}
	}
	for _, p := range left {
		key := workloadOf(head, p)
		if len(byWorkload[key]) == 0 || p.Workload == "" {
			come = append(come, p)
			continue
		}
		m.add(byWorkload[key][0], p)
		delete(byName, nameOf(base, byWorkload[key][0]))
		byWorkload[key] = byWorkload[key][1:]
	}
	for i := range base.Proxies {
		if byName[nameOf(base, &base.Proxies[i])] != nil {
			gone = append(gone, &base.Proxies[i])
		}
	}
	slices.SortFunc(m.pairs, func(x, y pair) int {
		return cmp.Or(cmp.Compare(x.head.Namespace, y.head.Namespace), cmp.Compare(x.head.Workload, y.head.Workload),
			slices.Compare(x.names, y.names), cmp.Compare(x.head.Cluster, y.head.Cluster))
	})
	for i := range m.pairs {
		m.pairs[i].index = i
	}
	return m.pairs, gone, come
}

type pairKey struct {
	base, head *result.Group
	assumedFor string
}

type matcher struct {
	index                  map[pairKey]int
	pairs                  []pair
	baseGroups, headGroups map[string]*result.Group
}

func (m *matcher) add(base, head *result.Proxy) {
	key := pairKey{m.baseGroups[base.Group], m.headGroups[head.Group], head.AssumedFor}
	i, ok := m.index[key]
	if !ok {
		i = len(m.pairs)
		m.index[key] = i
		m.pairs = append(m.pairs, pair{base: key.base, head: key.head, was: base.Name, assumedFor: key.assumedFor})
	}
	m.pairs[i].names = append(m.pairs[i].names, head.Name)
	m.pairs[i].baseAssumed = base.AssumedGateway
	m.pairs[i].headAssumed = head.AssumedGateway
	if head.Idle {
		m.pairs[i].idle++
	}
}

func groupsByID(a *result.Audit) map[string]*result.Group {
	out := map[string]*result.Group{}
	for i := range a.Groups {
		out[a.Groups[i].ID] = &a.Groups[i]
	}
	return out
}

func nameOf(a *result.Audit, p *result.Proxy) proxyName {
	return proxyName{p.Kind, p.Namespace, p.Name, a.Mesh.RemoteName(p.Cluster)}
}

func workloadOf(a *result.Audit, p *result.Proxy) workloadKey {
	return workloadKey{proxyName{p.Kind, p.Namespace, p.Workload, a.Mesh.RemoteName(p.Cluster)}, p.Idle}
}

func id(prefix string, index int) string { return prefix + strconv.Itoa(index+1) }
