package dataplane

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/proxymem"
)

// memoryCache is shared by the Networks of all clusters.
type memoryCache struct {
	resolver proxymem.Resolver
	outbound map[any]*proxymem.Counts // by the key from configCache.source
}

// MemoryExcess returns nil if a pod's proxy fits its memory limit, or if the network's audit does not cover the proxy.
func (n *Network) MemoryExcess(pod *Pod) *proxymem.Excess {
	if !pod.HasProxy() || !proxymem.Applies(pod.proxy) {
		return nil
	}
	if audit := n.configs.audit; audit != nil {
		if audited := audit.Find(pod.Namespace, pod.proxy.QualifiedName()); audited == nil || !proxymem.MayExceed(audited.Memory) {
			return nil
		}
	}
	cache := &n.startup.memory
	settings := cache.resolver.Settings(pod.proxy)
	if settings.Limit == 0 || settings.LimitAssumed() && n.configs.audit == nil { // not worth building the configuration
		return nil
	}
	key, load := n.configs.source(pod.proxy, false)
	if cache.outbound[key] == nil {
		if cache.outbound == nil {
			cache.outbound = map[any]*proxymem.Counts{}
		}
		cache.outbound[key] = new(proxymem.CountProxy(new(load())))
	}
	var inbound result.Resources
	if pod.hasSidecar() {
		_, load = n.configs.source(pod.proxy, true)
		inbound = load()
	}
	counts := proxymem.CountProxy(&inbound)
	counts.Add(cache.outbound[key])
	counts[proxymem.Process] = 1
	return proxymem.Check(pod.proxy, &counts, settings)
}

// MemoryDefinition returns the resource and the field to report for a pod's excess.
func (p *Pod) MemoryDefinition(excess *proxymem.Excess) (object result.Ref, field string) {
	if object, field = p.Definition(excess.Field); excess.Field == "" {
		field = ""
	}
	return object, field
}

func (n *Network) checkMemory(pod *Pod) *StartupProblem {
	excess := n.MemoryExcess(pod)
	if excess == nil || !excess.CannotStart {
		return nil
	}
	problem := &StartupProblem{Reason: ProxyOutOfMemory, Cause: excess.Cause, Fix: excess.Fix}
	problem.Object, problem.Field = pod.MemoryDefinition(excess)
	return problem
}
