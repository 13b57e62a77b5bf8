package complete

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/poolservices"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// pools adds the Service of each InferencePool. If an exported Service differs from its pool, it is replaced with its EndpointSlices.
func (c *completer) pools(overrides snapshot.Overrides) {
	for _, generated := range poolservices.Generate(c.read, overrides) {
		service, _ := generated.Obj.(*corev1.Service)
		key := targetOf(generated)
		if i := slices.IndexFunc(c.read.Objects, func(o load.Object) bool { return targetOf(o) == key }); i >= 0 {
			existing, isService := c.read.Objects[i].Obj.(*corev1.Service)
			if !isService || !poolservices.IsOutdated(existing.Labels, &existing.Spec, service) {
				continue
			}
			c.removeService(key)
		}
		c.add(service, generated.Source, nil) // the snapshot takes the provenance from the labels
		c.madePools++
	}
}

func (c *completer) removeService(key target) {
	c.read.Objects = slices.DeleteFunc(slices.Clone(c.read.Objects), func(o load.Object) bool {
		if slice, isSlice := o.Obj.(*discoveryv1.EndpointSlice); isSlice {
			return target{"Service", slice.Namespace, slice.Labels[discoveryv1.LabelServiceName]} == key
		}
		return targetOf(o) == key
	})
}
