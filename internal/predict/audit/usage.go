package audit

import (
	"iter"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

// ScopeUsage attributes the configuration of one scope's proxies to services.
type ScopeUsage struct {
	Sidecar result.Ref   // zero for gateways and the default scope
	Example result.Proxy // one of the scope's proxies
	// Bytes is parallel to Audit.Services and summed over the scope's proxies. The next iteration overwrites it.
	Bytes []int64
	// Listeners has the size of the outbound listeners that serve only one service, in the same form.
	Listeners []int64
	Proxies   int
}

// Usage yields the usage of each scope. For each service, the sum is its Total in the audit.
// It requires a Computation from Compute, not from Change.
func (c *Computation) Usage() iter.Seq[ScopeUsage] {
	return func(yield func(ScopeUsage) bool) {
		position := make(map[mesh.HostNamespace]int, len(c.Audit.Services))
		for i, svc := range c.Audit.Services {
			position[mesh.HostNamespace{Host: svc.Host, Namespace: svc.Namespace}] = i
		}
		bytes, adjustments := make([]int64, len(c.Audit.Services)), newLedger(false)
		listeners := make([]int64, len(bytes))
		addShared := func(list *wds.List, proxies int) {
			for name, size := range list.ByService {
				bytes[position[name]] += size * int64(proxies)
			}
		}
		for view, batches := range c.batches {
			lister := wds.NewLister(wds.Of(c.mesh.Views[view]), wds.Options{})
			if ztunnels := c.options.Select.ztunnels(c.mesh.Views[view]); len(ztunnels) > 0 {
				clear(bytes)
				clear(listeners)
				addShared(lister.Addresses(), len(ztunnels))
				if !yield(ScopeUsage{Example: proxyOf(ztunnels[0]), Bytes: bytes, Listeners: listeners, Proxies: len(ztunnels)}) {
					return
				}
			}
			workloads := lister.Workloads()
			for _, b := range batches {
				positions := make([]int, len(b.projection.Services))
				for id, name := range b.projection.Services {
					positions[id] = position[name]
				}
				for _, s := range b.projection.Scopes {
					clear(bytes)
					clear(listeners)
					proxies := 0
					for _, g := range s.Groups {
						proxies += g.Proxies
						adjustments.adjust(c.mesh.Views[view], entries{}, s, g)
					}
					for name, svc := range adjustments.services {
						bytes[position[name]], svc.Total = svc.Total, 0
					}
					for _, fan := range s.Fans {
						for i, id := range fan.Services {
							bytes[positions[id]] += fan.Bytes[i] * int64(proxies)
							if fan.Type == "lds" {
								listeners[positions[id]] += fan.Bytes[i] * int64(proxies)
							}
						}
					}
					if s.Groups[0].Members[0].DiscoversWorkloads() {
						addShared(workloads, proxies)
					}
					example := proxyOf(s.Groups[0].Members[0])
					if !yield(ScopeUsage{Sidecar: s.By, Example: example, Bytes: bytes, Listeners: listeners, Proxies: proxies}) {
						return
					}
				}
			}
		}
	}
}
