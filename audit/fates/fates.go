// Package fates finds the requests that fail, start to work or are routed differently after a change.
package fates

import (
	"context"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
)

// Side is the mesh before or after a change, with its prediction.
type Side struct {
	Mesh *mesh.Mesh
	// Audit must be computed with Details. It is reused for tracing if it also has Messages.
	Audit *result.Audit
}

// Options control a comparison.
type Options struct {
	Progress func(done, total int) // called after each destination; can be nil
}

// Compare sets d.Calls, and returns it. It also sets the Content of d.Changes and the number of workloads that lose their sidecar.
// d is the comparison of the two predictions. An error indicates a bug in the model.
func Compare(base, head Side, d *result.Diff, o Options) ([]result.CallChange, error) {
	options := change.Options{Progress: func(_ string, done, total int) {
		if o.Progress != nil && total > 0 {
			o.Progress(done, total)
		}
	}}
	before := change.Side{Mesh: base.Mesh, Audit: base.Audit, Revision: edits.NewRevision(base.Mesh.Snapshot, base.Audit)}
	after := change.Side{Mesh: head.Mesh, Audit: head.Audit, Revision: edits.NewRevision(head.Mesh.Snapshot, head.Audit)}
	_, err := change.Analyze(context.Background(), before, after, d, options)
	if err != nil {
		return nil, err
	}
	return d.Calls, nil
}
