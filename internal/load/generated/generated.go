// Package generated applies the manifests that mesh-audit proposes. They are loaded, validated and completed like a user's files.
package generated

import (
	"cmp"
	"context"
	"errors"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Apply returns a copy of a mesh with the manifests applied, or the reason why the API server or Istio would reject one of them.
// The resources get the source's file and, if it has one, its line. The mesh keeps its overrides.
func Apply(
	ctx context.Context, base *snapshot.Snapshot, manifests []byte, source result.Source, o overlay.Options,
) (*snapshot.Snapshot, error) {
	files, err := load.Bytes(ctx, cmp.Or(source.File, "manifest"), manifests, "")
	if err != nil {
		return nil, err
	}
	for _, problem := range files.Diagnostics {
		if problem.Blocking() {
			return nil, errors.New(problem.Text)
		}
	}
	if source.File == "" || source.Line != 0 {
		for i := range files.Objects {
			files.Objects[i].Source = source
		}
	}
	o.Overrides = base.Overrides
	return overlay.Apply(base, files, o), nil
}

// FindMeta returns the metadata of a resource of any kind, or nil.
func FindMeta(snap *snapshot.Snapshot, key snapshot.Key) *snapshot.Meta {
	for _, table := range snap.Tables() {
		if meta := table.Find(key); meta != nil {
			return meta
		}
	}
	return nil
}
