package placeholder

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
)

// indexOtherClusters records the Services that another cluster of the mesh runs. A placeholder would hide the loss of those endpoints.
func (x *index) indexOtherClusters(clusters []*load.Result) {
	for _, files := range clusters {
		other := &index{podLabels: map[string][]map[string]string{}}
		var services []*corev1.Service
		for _, o := range files.Objects {
			other.indexWorkload(keyOf(o.Obj).Namespace, o.Obj)
			if service, ok := o.Obj.(*corev1.Service); ok {
				services = append(services, service)
			}
		}
		for _, s := range services {
			key := keyOf(s)
			// A Service without pods only makes the name resolve in its cluster. A release in this cluster may deploy the pods.
			deployedHere := len(x.owners(key)) > 0 && !other.hasWorkload(key.Namespace, s.Spec.Selector)
			x.endpoints[key] = x.endpoints[key] || len(other.podLabels[key.Namespace]) > 0 && !deployedHere
		}
		for i := 0; files.Saved != nil && i < len(files.Saved.Snapshot.Slices); i++ {
			if slice := &files.Saved.Snapshot.Slices[i]; len(slice.Endpoints) > 0 {
				x.endpoints[serviceKey(slice.Namespace, slice.Service)] = true
			}
		}
	}
}
