package overlay

import (
	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/patchcontext"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// repatchedPods returns the pods that await a restart, and that an edited EnvoyFilter patches differently after it.
func (r *restart) repatchedPods() sets.Set[snapshot.Key] {
	if !r.edits.HasProxyFilters() {
		return nil
	}
	var running, restarted []snapshot.Pod
	for _, pod := range r.after.cluster.base.Pods {
		if pod.Proxy == nil || !r.after.isOutdated(&pod) {
			continue
		}
		current := r.after.Serving(&pod)
		next := current
		if r.after.awaitsMove(&pod) {
			next = r.after.Target(&pod)
		}
		running = append(running, pod)
		restarted = append(restarted, r.reinjected(pod, pod.Labels, current, next))
	}
	pods := sets.New[snapshot.Key]()
	for _, filters := range r.edits.ProxyFilters {
		before, after := r.after.patchesOf(running, filters), r.after.patchesOf(restarted, filters)
		for i := range running {
			if key := running[i].Key(); !before[key].Equal(after[key]) {
				pods.Insert(key)
			}
		}
	}
	return pods
}

type patchID struct {
	filter snapshot.Key
	index  int
}

// patchesOf returns the patches that istiod selects for each pod. The model omits the services, on which the selection does not depend.
func (x *injector) patchesOf(pods []snapshot.Pod, filters []snapshot.EnvoyFilter) map[snapshot.Key]sets.Set[patchID] {
	if len(pods) == 0 || len(filters) == 0 {
		return nil
	}
	primary, cluster := x.Primary(), x.cluster.base
	model := mesh.New(&snapshot.Snapshot{
		Istiods: primary.Istiods, ConfigMaps: primary.ConfigMaps, ProxyConfigs: primary.ProxyConfigs, Overrides: x.overrides,
		Namespaces: primary.Namespaces, Webhooks: cluster.Webhooks, Nodes: cluster.Nodes, Pods: pods, EnvoyFilters: filters,
	})
	patches := map[snapshot.Key]sets.Set[patchID]{}
	for _, view := range model.Views {
		patcher := patch.New(&run.Run{View: view})
		for _, proxy := range view.Proxies {
			patches[proxy.Pod.Key()] = patchIDs(patcher.For(proxy), proxy.Kind)
		}
	}
	return patches
}

func patchIDs(selected *patch.Set, proxy mesh.ProxyKind) sets.Set[patchID] {
	ids := sets.New[patchID]()
	for kind := range networking.EnvoyFilter_ApplyTo_name {
		for _, p := range selected.Of(networking.EnvoyFilter_ApplyTo(kind)) {
			if patchcontext.Selects(p.Match.GetContext(), proxy) {
				ids.Insert(patchID{p.Filter.Key(), p.Index})
			}
		}
	}
	return ids
}
