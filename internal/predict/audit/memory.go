package audit

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/proxymem"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
)

// memoryLedger estimates the memory of each proxy.
type memoryLedger struct {
	resolver proxymem.Resolver
	counter  proxymem.Counter
	// ofMembers is indexed like assembly.members.
	ofMembers map[int][]result.ProxyMemory
}

// memoryRates has, by xDS type, the memory that 1,000 bytes of a scope's configuration take in all of its proxies together.
type memoryRates map[string]int64

func (l *memoryLedger) init() {
	if l.ofMembers == nil {
		l.ofMembers = map[int][]result.ProxyMemory{}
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
	shared := l.counter.Scope(&s.Resources)
	proxies := map[proxymem.Settings]int64{}
	for i, g := range s.Groups {
		if !proxymem.Applies(g.Members[0]) {
			continue
		}
		counts := proxymem.CountProxy(&g.Resources)
		counts.Add(&shared)
		listedBytes := l.counter.List("lds", s.Resources.LDS).Bytes // those of another proxy
		for _, own := range g.Resources.LDS {
			listedBytes += own.Bytes
		}
		counts[proxymem.ListenerKB] += float64(g.Bytes.LDS-listedBytes) / 1024
		estimates := make([]result.ProxyMemory, len(g.Members))
		for j, p := range g.Members {
			settings := l.resolver.Settings(p)
			estimates[j] = proxymem.Estimate(&counts, settings)
			estimates[j].MayExceedLimit = proxymem.Exceeds(estimates[j], &counts, settings)
			if !p.Pod.Idle {
				proxies[settings]++
			}
		}
		l.ofMembers[first+i] = estimates
	}
	rates := memoryRates{}
	for _, xdsType := range proxymem.Types {
		list := l.counter.List(xdsType, *s.Resources.Of(xdsType))
		for settings, n := range proxies {
			rates[xdsType] += n * 1000 * proxymem.StartBytes(&list.Counts, settings) / max(list.Bytes, 1)
		}
	}
	return rates
}
