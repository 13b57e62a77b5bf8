package dataplane

import (
	"cmp"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// WithOutage returns the mesh without the endpoints in a cluster, region or zone. That is its state once the outage has been
// detected. It returns nil if nothing runs in that place.
func (n *Network) WithOutage(place string) *snapshot.Snapshot {
	found := false
	isDown := func(cluster, locality string) bool {
		region, zone, _ := strings.Cut(Zone(locality), "/")
		down := place != "" && slices.Contains([]string{cluster, Zone(locality), region, zone}, place)
		found = found || down
		return down
	}
	entryDown := func(e *networking.WorkloadEntry) bool { return isDown("", e.GetLocality()) }
	out := n.Mesh.Snapshot
	for name, cluster := range n.Mesh.Snapshot.Clusters() {
		changed := *cluster
		changed.Slices, changed.ServiceEntries = slices.Clone(cluster.Slices), slices.Clone(cluster.ServiceEntries)
		for i := range changed.Slices {
			slice := &changed.Slices[i]
			slice.Endpoints = slices.DeleteFunc(slices.Clone(slice.Endpoints), func(e snapshot.SliceEndpoint) bool {
				pod := n.In(name).pods().find(cmp.Or(e.TargetNamespace, slice.Namespace), e.TargetName)
				return pod != nil && isDown(pod.home.Name, pod.view.LocalityOf(pod.Pod))
			})
		}
		// ztunnel's endpoints come from the pods themselves. An idle pod is never an endpoint, but can still be the client.
		changed.Pods = slices.Clone(cluster.Pods)
		for i := range changed.Pods {
			pod := n.In(name).pods().find(changed.Pods[i].Namespace, changed.Pods[i].Name)
			if pod != nil && pod.view.Ambient != nil && isDown(pod.home.Name, pod.view.LocalityOf(pod.Pod)) {
				changed.Pods[i].Idle = true
			}
		}
		for i := range changed.ServiceEntries {
			entry := &changed.ServiceEntries[i]
			if !slices.ContainsFunc(entry.Spec.GetEndpoints(), entryDown) {
				continue
			}
			entry.Spec = entry.Spec.DeepCopy()
			if entry.Spec.Endpoints = slices.DeleteFunc(entry.Spec.Endpoints, entryDown); len(entry.Spec.Endpoints) == 0 {
				entry.Spec.Resolution = networking.ServiceEntry_STATIC // otherwise, the host itself becomes the endpoint
			}
		}
		changed.WorkloadEntries = slices.DeleteFunc(slices.Clone(cluster.WorkloadEntries),
			func(e snapshot.Config[*networking.WorkloadEntry]) bool { return entryDown(e.Spec) })
		out = out.WithCluster(name, &changed)
	}
	if !found {
		return nil
	}
	return out
}
