package overlay

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/poolservices"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// regeneratePools applies the Services that istiod creates or updates for InferencePools.
// As in a cluster, a real Service stays until its pool is deleted.
func (l *laying) regeneratePools(overrides snapshot.Overrides) {
	if !poolservices.HasPools(l.files.Unmodelled) && !poolservices.HasPools(l.base.Unmodelled) {
		return
	}
	earlier := map[snapshot.Key]*corev1.Service{}
	for _, o := range newLaying(l.base, &load.Result{}, nil).poolServices(l.base.Overrides) {
		earlier[keyOf(o)], _ = o.Obj.(*corev1.Service)
	}
	for _, o := range l.poolServices(overrides) {
		key := keyOf(o)
		service, _ := o.Obj.(*corev1.Service)
		before := earlier[key]
		delete(earlier, key)
		isEdited := before == nil || poolservices.IsOutdated(before.Labels, &before.Spec, service)
		existing := snapshot.Find(l.base.Services, key)
		isOutdated := existing == nil || poolservices.IsOutdated(existing.Labels, existing.Spec, service)
		if isEdited && isOutdated && !l.given[key] {
			service.Annotations = map[string]string{snapshot.AssumedAnnotation: "true"}
			l.addReplacement(o)
		}
	}
	for key := range earlier {
		if unused := l.find(key); unused != nil && isSynthesized(unused) {
			l.remove([]snapshot.Key{key})
		}
	}
}

// poolServices returns the Services that the pools have after the files are applied.
func (l *laying) poolServices(overrides snapshot.Overrides) []load.Object {
	preview := l.input()
	preview.Unmodelled = slices.Clone(preview.Unmodelled)
	for i := range l.base.Unmodelled {
		if pool := &l.base.Unmodelled[i]; pool.Kind == inferencepool.Kind && !l.replaced(&pool.Meta) {
			preview.Unmodelled = append(preview.Unmodelled, *pool)
		}
	}
	for i := range l.base.Routing {
		row := &l.base.Routing[i]
		if (row.Kind == "HTTPRoute" || row.Kind == snapshot.GatewayKind) && !l.replaced(&row.Meta) {
			preview.Objects = append(preview.Objects, load.Object{Obj: restoreRouting(row)})
		}
	}
	return poolservices.Generate(preview, overrides)
}

// removePoolService deletes the Service that a pool owns.
func (l *laying) removePoolService(pool snapshot.Key) {
	key := snapshot.Key{Kind: "Service", Namespace: pool.Namespace, Name: inferencepool.ServiceName(pool.Name)}
	if service := l.find(key); service != nil && inferencepool.PoolOf(service.Labels) == pool.Name {
		l.remove([]snapshot.Key{key})
	}
}
