package audit

import (
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/xds"
	"github.com/mesh-audit/mesh-audit/internal/predict/proxymem"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

// memoryLedger estimates the memory of each proxy.
type memoryLedger struct {
	resolver proxymem.Resolver
	lists    map[listKey]*countedList // scopes share most of their lists
	segments xdslist.Segments[*result.Resource, *countedList]
	// ofMembers is indexed like assembly.members.
	ofMembers map[int][]result.ProxyMemory
}

type listKey struct {
	first  **result.Resource
	length int
}

type countedList struct {
	proxymem.Counts
	bytes int64
}

// memoryRates has, by xDS type, the memory that 1,000 bytes of a scope's configuration take in all of its proxies together.
type memoryRates map[string]int64

func (l *memoryLedger) count(xdsType string, list []*result.Resource) *countedList {
	if len(list) == 0 {
		return &countedList{}
	}
	key := listKey{&list[0], len(list)}
	if l.lists[key] == nil {
		sum := &countedList{}
		for _, segment := range l.segments.Of(list, func(part []*result.Resource) *countedList { return countList(xdsType, part) }) {
			sum.Add(&segment.Counts)
			sum.bytes += segment.bytes
		}
		l.lists[key] = sum
	}
	return l.lists[key]
}

func countList(xdsType string, list []*result.Resource) *countedList {
	counted := &countedList{Counts: proxymem.Count(xdsType, list)}
	for _, r := range list {
		counted.bytes += r.Bytes
	}
	return counted
}

func (l *memoryLedger) init() {
	if l.lists == nil {
		l.lists, l.ofMembers = map[listKey]*countedList{}, map[int][]result.ProxyMemory{}
	}
}

// addZtunnel estimates the next member of a group.
func (l *memoryLedger) addZtunnel(model *proxymem.Ztunnels, p *mesh.Proxy, group int) {
	l.init()
	l.ofMembers[group] = append(l.ofMembers[group], model.Estimate(p, l.resolver.Settings(p)))
}

// add estimates the proxies of a scope, whose groups start at the index first.
func (l *memoryLedger) add(s *xds.ScopeResult, first int) memoryRates {
	l.init()
	var shared proxymem.Counts
	for _, xdsType := range proxymem.Types {
		shared.Add(&l.count(xdsType, *s.Resources.Of(xdsType)).Counts)
	}
	proxies := map[proxymem.Settings]int64{}
	for i, g := range s.Groups {
		if !proxymem.Applies(g.Members[0]) {
			continue
		}
		counts := proxymem.CountProxy(&g.Resources)
		counts.Add(&shared)
		estimates := make([]result.ProxyMemory, len(g.Members))
		for j, p := range g.Members {
			settings := l.resolver.Settings(p)
			estimates[j] = proxymem.Estimate(&counts, settings)
			if !p.Pod.Idle {
				proxies[settings]++
			}
		}
		l.ofMembers[first+i] = estimates
	}
	rates := memoryRates{}
	for _, xdsType := range proxymem.Types {
		list := l.count(xdsType, *s.Resources.Of(xdsType))
		for settings, n := range proxies {
			rates[xdsType] += n * 1000 * proxymem.StartBytes(&list.Counts, settings) / max(list.bytes, 1)
		}
	}
	return rates
}
