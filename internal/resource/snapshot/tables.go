package snapshot

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"strings"
)

// Tables lists the tables of objects, always in the same order. This is the one
// place that names them all: what is done with every object, whatever its kind,
// ranges over them. (The file of a saved snapshot has an order of its own, which
// internal/load/saved keeps for the formats that were written.)
func (s *Snapshot) Tables() []Table {
	return []Table{
		tableOf(&s.Namespaces), tableOf(&s.Nodes), tableOf(&s.Services), tableOf(&s.Slices), tableOf(&s.Pods),
		tableOf(&s.Workloads), tableOf(&s.ConfigMaps), tableOf(&s.Istiods), tableOf(&s.Webhooks), tableOf(&s.Scalers), tableOf(&s.Budgets), tableOf(&s.Ranges),
		tableOf(&s.FlowSchemas), tableOf(&s.PriorityLevels),

		tableOf(&s.ServiceEntries), tableOf(&s.WorkloadEntries), tableOf(&s.WorkloadGroups),
		tableOf(&s.DestinationRules), tableOf(&s.VirtualServices), tableOf(&s.Gateways), tableOf(&s.Sidecars),
		tableOf(&s.EnvoyFilters), tableOf(&s.ProxyConfigs), tableOf(&s.PeerAuthentications),
		tableOf(&s.RequestAuthentications), tableOf(&s.AuthorizationPolicies), tableOf(&s.Telemetries), tableOf(&s.WasmPlugins),

		tableOf(&s.Routing), tableOf(&s.Unmodelled), tableOf(&s.NetworkPolicies), tableOf(&s.InvalidCABundles),
		tableOf(&s.Callers), tableOf(&s.Generators),
	}
}

// Table is one list of a Snapshot, whatever its rows. Once the Snapshot is built it
// is sorted by Key and has each Key once.
type Table interface {
	// Find returns the metadata of an object; nil: it is not in the table.
	Find(k Key) *Meta
	// All yields the metadata of each object.
	All() iter.Seq[*Meta]
	// Merge puts another list in the Snapshot, without what is gone and with the rows
	// of a table of the same kind, which win. The list that was there stays as it is.
	Merge(added Table, gone func(*Meta) bool)

	only(keep func(*Meta) bool) Table
	shares(other Table) bool
	specOf(k Key) any
	settle()
	sort()
	absorb(other Table)
	digest(d *digester)
}

// Key names an object. Where kinds of two API groups have one name, or the kind is
// not modelled, it is written kind.group.
type Key struct{ Kind, Namespace, Name string }

// Key returns the object's name.
func (m *Meta) Key() Key { return Key{m.Kind, m.Namespace, m.Name} }

// Compare orders by namespace, name and kind.
func (k Key) Compare(o Key) int {
	if k.Namespace != o.Namespace {
		return cmp.Compare(k.Namespace, o.Namespace)
	}
	return cmp.Or(strings.Compare(k.Name, o.Name), strings.Compare(k.Kind, o.Kind))
}

func compareMeta(a, b *Meta) int { return a.Key().Compare(b.Key()) }

// meta is what every row has by embedding a Meta.
func (m *Meta) meta() *Meta { return m }

// row is a pointer to a row of a table.
type row[T any] interface {
	*T
	meta() *Meta
}

type table[T any, P row[T]] struct{ list *[]T }

func tableOf[T any, P row[T]](list *[]T) Table { return table[T, P]{list} }

// Find returns the row of an object in one list of a Snapshot; nil: it is not there.
func Find[T any, P row[T]](list []T, k Key) *T {
	i, found := sort.Find(len(list), func(i int) int { return k.Compare(P(&list[i]).meta().Key()) })
	if !found {
		return nil
	}
	return &list[i]
}

func (t table[T, P]) Find(k Key) *Meta {
	if row := Find[T, P](*t.list, k); row != nil {
		return P(row).meta()
	}
	return nil
}

func (t table[T, P]) All() iter.Seq[*Meta] {
	return func(yield func(*Meta) bool) {
		for i := range *t.list {
			if !yield(P(&(*t.list)[i]).meta()) {
				return
			}
		}
	}
}

func (t table[T, P]) Merge(added Table, gone func(*Meta) bool) {
	list, more := *t.list, *added.(table[T, P]).list
	changes := len(more) > 0
	for i := 0; i < len(list) && !changes; i++ {
		changes = gone(P(&list[i]).meta())
	}
	if !changes {
		return
	}
	out := make([]T, 0, len(list)+len(more))
	for i := range list {
		m := P(&list[i]).meta()
		for len(more) > 0 && compareMeta(P(&more[0]).meta(), m) < 0 {
			out, more = append(out, more[0]), more[1:]
		}
		replaced := len(more) > 0 && compareMeta(P(&more[0]).meta(), m) == 0
		if !replaced && !gone(m) {
			out = append(out, list[i])
		}
	}
	*t.list = append(out, more...)
}

// With is a copy of the mesh with some objects as another mesh has them, which may be not at
// all. It shares with the mesh what it does not change.
func (s *Snapshot) With(has func(*Meta) bool, other *Snapshot) *Snapshot {
	out := *s
	out.Credentials = s.Credentials.With(other.Credentials)
	from := other.Tables()
	for i, t := range out.Tables() {
		t.Merge(from[i].only(has), has)
	}
	return &out
}

// Around is a copy of the mesh that has Services, pods and endpoints in some namespaces alone.
func (s *Snapshot) Around(namespaces map[string]bool) *Snapshot {
	out, outside := *s, func(m *Meta) bool { return !namespaces[m.Namespace] }
	for _, t := range []Table{tableOf(&out.Services), tableOf(&out.Slices), tableOf(&out.Pods)} {
		t.Merge(t.only(func(*Meta) bool { return false }), outside)
	}
	for _, remote := range s.Remotes {
		out = *out.WithCluster(remote.Name, remote.Snapshot.Around(namespaces))
	}
	return &out
}

func (t table[T, P]) only(keep func(*Meta) bool) Table {
	var out []T
	for i := range *t.list {
		if keep(P(&(*t.list)[i]).meta()) {
			out = append(out, (*t.list)[i])
		}
	}
	return tableOf[T, P](&out)
}

// shares tells whether another table of the kind has the same rows in the same memory.
func (t table[T, P]) shares(other Table) bool {
	list, others := *t.list, *other.(table[T, P]).list
	return len(list) == len(others) && (len(list) == 0 || &list[0] == &others[0])
}

// settle sorts the list and keeps the last of the rows that have one Key.
func (t table[T, P]) settle() {
	list := *t.list
	compare := func(a, b *T) int { return compareMeta(P(a).meta(), P(b).meta()) }
	order := make([]*T, len(list)) // rows are large: what is sorted is where they are
	rises := true
	for i := range list {
		order[i] = &list[i]
		rises = rises && (i == 0 || compare(order[i-1], order[i]) < 0)
	}
	if rises {
		*t.list = slices.Clip(list)
		return
	}
	slices.SortStableFunc(order, compare)
	out := make([]T, 0, len(list))
	for i, row := range order {
		if i+1 == len(order) || compare(row, order[i+1]) != 0 {
			out = append(out, *row)
		}
	}
	*t.list = slices.Clip(out)
}

func (t table[T, P]) absorb(other Table) {
	if rows := *other.(table[T, P]).list; len(*t.list) == 0 && len(rows) > 0 {
		*t.list = rows
	} else {
		*t.list = append(*t.list, rows...)
	}
}

func (t table[T, P]) digest(d *digester) {
	d.objects = slices.Grow(d.objects, len(*t.list))
	for i := range *t.list {
		row := P(&(*t.list)[i])
		d.row(row.meta(), row)
	}
}

// appendDoubling is append for long lists of large rows, which append would copy five times on average.
func appendDoubling[T any](list []T, row T) []T {
	if len(list) == cap(list) {
		list = slices.Grow(list, len(list))
	}
	return append(list, row)
}
