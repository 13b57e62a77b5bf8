// Package patch selects the EnvoyFilter patches for a proxy and applies them to its clusters,
// listeners and route configurations.
package patch

import (
	"slices"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
)

// Patcher applies the EnvoyFilters of a run's mesh.
type Patcher struct {
	*run.Run
	// Matched, if not nil, collects the patches whose match conditions select something.
	Matched map[*Patch]bool

	patches     *patchIndex           // nil: not read yet
	patchValues map[*Patch]patchValue // decoded; nil: not yet
	growth      growth
	applied     []*Patch // see AppliedReasons
}

// New makes a Patcher for a run.
func New(r *run.Run) *Patcher { return &Patcher{Run: r} }

func (b *Patcher) record(p *Patch, matched bool) {
	if matched && b.Matched != nil {
		b.Matched[p] = true
	}
	if matched && !b.Brief && !slices.Contains(b.applied, p) {
		b.applied = append(b.applied, p)
	}
	if matched && b.Attribute {
		b.growth.applied.Add(result.Contribution{Object: p.Filter.Ref(), Bytes: int64(proto.Size(b.Value(p))), Count: 1})
	}
}

// recordEdit records a patch of a filter list. ADD and INSERT_FIRST do not need the filter that they name.
func recordEdit[E any](b *Patcher, p *Patch, list []E, named bool, is func(E) bool) {
	anywhere := !named || p.Operation == networking.EnvoyFilter_Patch_ADD || p.Operation == networking.EnvoyFilter_Patch_INSERT_FIRST
	b.record(p, anywhere || slices.ContainsFunc(list, is))
}
