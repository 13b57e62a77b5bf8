package suggest

import (
	"maps"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

const virtualMachineKind = "vm"

// virtualMachines returns a proxy for each WorkloadGroup, and for each other WorkloadEntry that runs one. A namespace's Sidecar
// applies to them too, but Prometheus's Kubernetes discovery does not scrape them.
func (b *baseline) virtualMachines() (proxies []*mesh.Proxy) {
	config := b.config()
	if len(config.WorkloadGroups)+len(config.WorkloadEntries) == 0 {
		return nil
	}
	sidecars := map[string]*mesh.Proxy{}
	for _, view := range b.views {
		for _, proxy := range view.Proxies {
			if proxy.Kind == mesh.SidecarProxy {
				sidecars[proxy.Namespace] = proxy
			}
		}
	}
	add := func(meta *snapshot.Meta, entry *networking.WorkloadEntry, own map[string]string) {
		labels := map[string]string{}
		maps.Copy(labels, entry.GetLabels())
		maps.Copy(labels, own)
		isMember := slices.ContainsFunc(proxies, func(group *mesh.Proxy) bool {
			return group.Namespace == meta.Namespace && snapshot.Selects(group.Pod.Labels, labels)
		})
		if model := sidecars[meta.Namespace]; model != nil && !isMember {
			proxy := dependency.NewStandIn(model, dependency.Client{Namespace: meta.Namespace, Name: meta.Name}, labels)
			proxy.Workload = virtualMachineKind + "/" + meta.Name
			proxies = append(proxies, proxy)
		}
	}
	for i := range config.WorkloadGroups {
		group := &config.WorkloadGroups[i]
		add(&group.Meta, group.Spec.GetTemplate(), group.Spec.GetMetadata().GetLabels())
	}
	for i := range config.WorkloadEntries {
		if entry := &config.WorkloadEntries[i]; mesh.HasSidecar(entry) {
			add(&entry.Meta, entry.Spec, entry.Labels)
		}
	}
	return proxies
}

// addVirtualMachines lets the virtual machines send requests in a network, which can be that of a changed mesh.
func (ev *evidence) addVirtualMachines(network *dataplane.Network) {
	for _, c := range ev.sidecarClients() {
		if c.kind != virtualMachineKind {
			continue
		}
		vm := c.samples[0]
		isNeighbor := func(p *mesh.Proxy) bool { return p.Kind == mesh.SidecarProxy && p.Namespace == c.namespace }
		for _, view := range ev.viewsIn(network.Mesh) {
			if i := slices.IndexFunc(view.Proxies, isNeighbor); i >= 0 && view.Revision == vm.View.Revision {
				network.AddStandIn(dependency.NewStandIn(view.Proxies[i], dependency.Client{Namespace: c.namespace, Name: c.name}, vm.Pod.Labels))
			}
		}
	}
}
