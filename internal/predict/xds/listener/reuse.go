package listener

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// inboundKey identifies an inboundShape in all builders that share it.
type inboundKey struct {
	workload string // see shapeKey
	patches  string // see patchKey
}

// inboundShapes holds the inbound listeners that were built, by inboundKey. Several builders can use it concurrently.
type inboundShapes struct{ byKey sync.Map }

func (s *inboundShapes) get(key inboundKey, build func() *inboundShape) *inboundShape {
	known, found := s.byKey.Load(key)
	if !found {
		known, _ = s.byKey.LoadOrStore(key, build())
	}
	shape, _ := known.(*inboundShape)
	return shape
}

// ReuseInbound makes the builder share its inbound and outbound listeners with another builder for the same policies,
// EnvoyFilters and settings. Call it before building any listener.
func (b *Builder) ReuseInbound(other *Builder) {
	b.inboundShapes = other.inboundShapes
	b.outbound = other.outbound
}

// patchKey is equal for the same patches of listeners, even in another builder.
func (b *Builder) patchKey(patches *patch.Set) string {
	if known, ok := b.patchKeys[patches]; ok {
		return known
	}
	var key strings.Builder
	for _, kind := range []networking.EnvoyFilter_ApplyTo{
		networking.EnvoyFilter_LISTENER, networking.EnvoyFilter_LISTENER_FILTER, networking.EnvoyFilter_FILTER_CHAIN,
		networking.EnvoyFilter_NETWORK_FILTER, networking.EnvoyFilter_HTTP_FILTER,
	} {
		for _, p := range patches.Of(kind) {
			fmt.Fprintf(&key, "%q %q %d;", p.Filter.Namespace, p.Filter.Name, p.Index)
		}
	}
	b.patchKeys[patches] = key.String()
	return b.patchKeys[patches]
}

// recordPatches adds the reasons and gaps of a shape's patches. If the shape comes from another prediction, their
// EnvoyFilters can have moved to other files or lines.
func (in *inboundBuilder) recordPatches(r *result.Resource, shape *inboundShape) {
	relocate := func(ref result.Ref) result.Ref {
		isSame := func(f *snapshot.EnvoyFilter) bool { return f.Namespace == ref.Namespace && f.Name == ref.Name }
		return in.patches.Filters[slices.IndexFunc(in.patches.Filters, isSame)].Ref()
	}
	for _, reason := range shape.patched {
		reason.Object = relocate(reason.Object)
		r.Because = append(r.Because, in.Rec.Included(reason))
	}
	for _, gap := range shape.gaps {
		gap.Object = relocate(gap.Object)
		in.AddGap(gap)
	}
}
