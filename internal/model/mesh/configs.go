package mesh

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/apifields"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// byCreation is istiod's usual order: creation time, name, namespace (Istio
// pilot/pkg/model/config.go sortConfigByCreationTime).
func byCreation(a, b *snapshot.Meta) int {
	return cmp.Or(cmp.Compare(a.Created, b.Created), strings.Compare(a.Name, b.Name), strings.Compare(a.Namespace, b.Namespace))
}

// seen are the objects of a kind that the view reads, in istiod's usual order.
func seen[S proto.Message](v *View, all []snapshot.Config[S], usable func(S) bool) []*snapshot.Config[S] {
	var out []*snapshot.Config[S]
	for i := range all {
		if v.reads(&all[i].Meta) && usable(all[i].Spec) {
			out = append(out, &snapshot.Config[S]{Meta: v.withoutInternalAnnotations(all[i].Meta), Spec: apifields.Known(v.Version, all[i].Spec)})
		}
	}
	slices.SortStableFunc(out, func(a, b *snapshot.Config[S]) int { return byCreation(&a.Meta, &b.Meta) })
	return out
}

// InternalAnnotations are reserved for the resources that istiod generates (Istio's UserForbiddenInternalAnnotations).
var InternalAnnotations = []string{
	"internal.istio.io/gateway-semantics", "internal.istio.io/service-account-name",
	"internal.istio.io/parents", parentNamespaceAnnotation,
}

// withoutInternalAnnotations returns the metadata of a user's resource as istiod reads it.
func (v *View) withoutInternalAnnotations(meta snapshot.Meta) snapshot.Meta {
	for _, key := range InternalAnnotations {
		if _, isSet := meta.Annotations[key]; isSet && v.Behaviours.ForbidsInternalAnnotation {
			meta.Annotations = maps.Clone(meta.Annotations)
			delete(meta.Annotations, key)
		}
	}
	return meta
}

// notNil tells a spec that is there from an object without one.
func notNil[T any](spec *T) bool { return spec != nil }

// first moves the objects that match to the front, otherwise keeping the order.
func first[S any](list []*snapshot.Config[S], matches func(S) bool) {
	slices.SortStableFunc(list, func(a, b *snapshot.Config[S]) int {
		switch x, y := matches(a.Spec), matches(b.Spec); {
		case x && !y:
			return -1
		case y && !x:
			return 1
		}
		return 0
	})
}

// sortDestinationRules: those with a selector come first.
func (v *View) sortDestinationRules() {
	slices.SortStableFunc(v.DestinationRules, func(a, b *snapshot.Config[*networking.DestinationRule]) int { return byCreation(&a.Meta, &b.Meta) })
	first(v.DestinationRules, func(s *networking.DestinationRule) bool { return s.GetWorkloadSelector() != nil })
}

// configs fills the lists of Istio's own kinds.
func (v *View) configs(snap *snapshot.Snapshot) {
	v.DestinationRules = seen(v, snap.DestinationRules, notNil[networking.DestinationRule])
	v.sortDestinationRules()
	v.Gateways = seen(v, snap.Gateways, notNil[networking.Gateway])
	v.sidecars(snap)
	for i := range snap.EnvoyFilters {
		filter := snap.EnvoyFilters[i]
		if v.reads(&filter.Meta) && filter.Spec != nil {
			filter.Spec = apifields.Known(v.Version, filter.Spec)
			v.EnvoyFilters = append(v.EnvoyFilters, &filter)
		}
	}
	slices.SortStableFunc(v.EnvoyFilters, func(a, b *snapshot.EnvoyFilter) int {
		return cmp.Or(cmp.Compare(a.Spec.GetPriority(), b.Spec.GetPriority()), byCreation(&a.Meta, &b.Meta))
	})
	v.policies(snap)
}

func (v *View) sidecars(snap *snapshot.Snapshot) {
	v.Sidecars = seen(v, snap.Sidecars, notNil[networking.Sidecar])
	first(v.Sidecars, func(s *networking.Sidecar) bool { return s.GetWorkloadSelector() != nil })
}

// WithSidecars is the mesh with the Sidecars of a snapshot that is otherwise like its own,
// and shares all else with it. Its gaps and the View of its proxies are the mesh's.
func (m *Mesh) WithSidecars(snap *snapshot.Snapshot) *Mesh {
	out := *m
	out.Snapshot, out.Views = snap, make([]*View, len(m.Views))
	for i, view := range m.Views {
		v := *view
		v.sidecars(snap.In(v.Home.RemoteName()))
		out.Views[i] = &v
	}
	return &out
}
