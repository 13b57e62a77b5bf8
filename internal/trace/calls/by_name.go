package calls

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// byName finds the listeners, clusters or load assignments of a proxy. Similar proxies share all but their own.
// The zero value is empty.
type byName[M any] struct {
	shared *indexedList[M]
	own    map[string]*M // a nil value hides a shared message
	size   int
}

type indexedList[M any] struct {
	list  []*M
	named map[string]*M
}

func indexByName[M any](list []*M, name func(*M) string) byName[M] {
	named := make(map[string]*M, len(list))
	for _, m := range list {
		named[name(m)] = m
	}
	return byName[M]{shared: &indexedList[M]{list, named}, size: len(named)}
}

// indexSimilar is like indexByName, but indexes only the differences from an earlier list, if one is similar.
func indexSimilar[M any](references *xdslist.References[byName[M]], list []*M, name func(*M) string) (x byName[M]) {
	_, found := references.Find(len(list), func(reference byName[M]) bool {
		delta, isSimilar := xdslist.DeltaOf(reference.shared.list, list, name)
		if !isSimilar {
			return false
		}
		x = reference.with(xdslist.At(reference.shared.list, delta.Removed), xdslist.At(list, delta.Added), name)
		return x.size == len(list) // the names are unique
	})
	if found {
		return x
	}
	x = indexByName(list, name)
	if x.size == len(list) {
		references.Add(len(list), x)
	}
	return x
}

// with returns a copy without some of its messages, and with others, which replace those of the same name.
func (x byName[M]) with(removed, added []*M, name func(*M) string) byName[M] {
	if len(removed)+len(added) == 0 {
		return x
	}
	out := byName[M]{shared: x.shared, own: map[string]*M{}, size: x.size - len(removed)}
	maps.Copy(out.own, x.own)
	for _, m := range removed {
		out.own[name(m)] = nil
	}
	for _, m := range added {
		if out.get(name(m)) == nil {
			out.size++
		}
		out.own[name(m)] = m
	}
	return out
}

func (x byName[M]) get(name string) *M {
	m, isOwn := x.own[name]
	if isOwn || x.shared == nil {
		return m
	}
	return x.shared.named[name]
}

func (x byName[M]) sortedNames() []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(x.own)), maps.Keys(x.shared.named))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return x.get(name) == nil })
}

// differences returns the names for which another index with the same shared list has another message.
func (x byName[M]) differences(other byName[M]) (names []string) {
	for name, m := range x.own {
		if m != other.get(name) {
			names = append(names, name)
		}
	}
	shared := byName[M]{shared: x.shared}
	for name, m := range other.own {
		if _, isCompared := x.own[name]; !isCompared && m != shared.get(name) {
			names = append(names, name)
		}
	}
	return names
}
