// Package cluster builds clusters (CDS), endpoints (EDS) and the name table for DNS proxying (NDS).
package cluster

import (
	"github.com/mesh-audit/mesh-audit/audit/xds/patch"
	"github.com/mesh-audit/mesh-audit/audit/xds/run"
)

// Builder makes the clusters, load assignments and name tables of a run's proxies.
type Builder struct {
	*run.Run
	patcher  *patch.Patcher
	memo     *clusterMemo // nil: none built yet
	assigned *assignments
}

// New makes a Builder for a run.
func New(r *run.Run, patcher *patch.Patcher) *Builder {
	return &Builder{Run: r, patcher: patcher, assigned: &assignments{known: map[assignmentKey]assigned{}}}
}

// ShareWith makes the builder use the load assignments of another one of the same
// view and the same options, which may build at the same time.
func (b *Builder) ShareWith(other *Builder) { b.assigned = other.assigned }
