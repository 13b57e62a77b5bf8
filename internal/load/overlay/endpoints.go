package overlay

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// mirrorEndpoints removes the unchanged Endpoints resources from the files, and the mirrored slices of the others from the mesh.
func (l *laying) mirrorEndpoints() {
	l.files.Objects = slices.DeleteFunc(l.files.Objects, func(o load.Object) bool {
		if _, ok := o.Obj.(*corev1.Endpoints); !ok {
			return false
		}
		before, after := l.mirroredSlices(keyOf(o)), (&load.Result{Objects: []load.Object{o}}).Snapshot().Slices
		if len(before) > 0 && slices.Equal(backendsOf(before), backendsOf(after)) {
			return true
		}
		l.dropMirroredSlices(keyOf(o))
		return false
	})
}

func (l *laying) mirroredSlices(endpoints snapshot.Key) (list []snapshot.EndpointSlice) {
	for i := range l.base.Slices {
		s := &l.base.Slices[i]
		if s.Namespace == endpoints.Namespace && s.Service == endpoints.Name &&
			s.Labels[discoveryv1.LabelManagedBy] == "endpointslicemirroring-controller.k8s.io" {
			list = append(list, *s)
		}
	}
	return list
}

func (l *laying) dropMirroredSlices(endpoints snapshot.Key) {
	for _, s := range l.mirroredSlices(endpoints) {
		l.gone[s.Key()] = true
	}
}

// backendsOf describes endpoints independently of their order and their division into slices.
func backendsOf(list []snapshot.EndpointSlice) (backends []string) {
	for i := range list {
		for _, e := range list[i].Endpoints {
			for _, port := range list[i].Ports {
				backends = append(backends, fmt.Sprint(e.Addresses, e.Hostname, ptr.Deref(e.Ready, true), port))
			}
		}
	}
	slices.Sort(backends)
	return backends
}
