// Package cluster builds clusters (CDS), endpoints (EDS) and the name table for DNS proxying (NDS).
package cluster

import (
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
)

// Builder makes the clusters, load assignments and name tables of a run's proxies.
type Builder struct {
	*run.Run
	patcher *patch.Patcher
	memo    *clusterMemo // nil: none built yet
	shared  *sharedCache
}

// New makes a Builder for a run.
func New(r *run.Run, patcher *patch.Patcher) *Builder {
	return &Builder{Run: r, patcher: patcher, shared: &sharedCache{}}
}

// ShareWith makes the builder share its clusters and load assignments with another one with the same options,
// whose view differs at most in its Sidecars and Service exports. They can build concurrently.
func (b *Builder) ShareWith(other *Builder) { b.shared = other.shared }
