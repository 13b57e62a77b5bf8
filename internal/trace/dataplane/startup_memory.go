package dataplane

import (
	"cmp"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/proxymem"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

// memoryCache is shared by the Networks of all clusters.
type memoryCache struct {
	resolver proxymem.Resolver
	outbound map[any]*proxymem.Counts // by the key from configCache.source
	counter  proxymem.Counter
	ztunnels map[*mesh.View]map[string]ztunnelExcess // by node; "" has the first, if all of them exceed their limits
}

type ztunnelExcess struct {
	pod *Pod
	*proxymem.Excess
}

func (n *Network) ztunnelExcesses(view *mesh.View) map[string]ztunnelExcess {
	cache := &n.startup.memory
	if known := cache.ztunnels[view]; known != nil {
		return known
	}
	model := sync.OnceValue(func() *proxymem.Ztunnels {
		lister := wds.NewLister(wds.Of(view), wds.Options{})
		return proxymem.NewZtunnels(view, lister.Addresses(), lister.Authorizations())
	})
	byNode := map[string]ztunnelExcess{}
	for _, p := range view.Ztunnels {
		if settings := cache.resolver.Settings(p); settings.Limit > 0 {
			if excess := model().Check(p, settings); excess != nil {
				byNode[p.Pod.Node] = ztunnelExcess{n.PodOf(p), excess}
			}
		}
	}
	if len(byNode) > 0 && len(byNode) == len(view.Ztunnels) {
		byNode[""] = byNode[view.Ztunnels[0].Pod.Node]
	}
	if cache.ztunnels == nil {
		cache.ztunnels = map[*mesh.View]map[string]ztunnelExcess{}
	}
	cache.ztunnels[view] = byNode
	return byNode
}

// MemoryExcess checks the proxy that handles a pod's traffic, and returns the pod of that proxy. The excess is nil if it fits its limit.
func (n *Network) MemoryExcess(pod *Pod) (*Pod, *proxymem.Excess) {
	if !pod.Ambient {
		return pod, n.envoyExcess(pod)
	}
	byNode := n.ztunnelExcesses(pod.view)
	ztunnel := cmp.Or(byNode[pod.Node], byNode[""])
	return ztunnel.pod, ztunnel.Excess
}

// envoyExcess returns nil if a pod's proxy fits its memory limit, or if the network's audit does not cover the proxy.
func (n *Network) envoyExcess(pod *Pod) *proxymem.Excess {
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
		cache.outbound[key] = new(cache.counter.Scope(new(load())))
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
	owner, excess := n.MemoryExcess(pod)
	if excess == nil || !excess.CannotStart {
		return nil
	}
	problem := &StartupProblem{Reason: ProxyOutOfMemory, Cause: excess.Cause, Fix: excess.Fix}
	problem.Object, problem.Field = owner.MemoryDefinition(excess)
	problem.environmental = pod.Ambient && owner.ObservedReady()
	return problem
}
