// Package fates adds request outcomes to the comparison of two audits: it reports the requests
// that fail, start to work or are routed differently after a change.
package fates

import (
	"context"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/shared/edits"
)

// Side is one of the two meshes with its audit. The audit must have Details. It is reused for
// tracing if it also has Messages.
type Side struct {
	Mesh  *mesh.Mesh
	Audit *result.Audit
}

// Workloads returns the workloads of the mesh as telemetry names them: namespace/name.
func (s Side) Workloads() []string { return change.Workloads(dataplane.New(s.Mesh)) }

// Hosts returns the host names of the services that the mesh's control planes know.
func (s Side) Hosts() (names []string) {
	for _, view := range s.Mesh.Views {
		for _, svc := range view.Services {
			names = append(names, svc.Host)
		}
	}
	return names
}

// Options control a comparison.
type Options struct {
	Progress func(done, total int) // called after each destination; can be nil
	// Traffic has the observed requests. If it is nil, any request can occur.
	Traffic *traffic.Seen
}

// Told holds a comparison, so that Blame can test its causes.
type Told struct {
	base, head change.Side
	diff       *result.Diff
	traffic    *traffic.Seen
}

// Compare sets d.Calls, the Content of d.Changes and the number of workloads that lose their
// sidecar. d is the comparison of the two audits. An error indicates a bug in the model.
func Compare(base, head Side, d *result.Diff, o Options) (*Told, error) {
	options := change.Options{Traffic: o.Traffic, Progress: func(_ string, done, total int) {
		if o.Progress != nil && total > 0 {
			o.Progress(done, total)
		}
	}}
	before := change.Side{Mesh: base.Mesh, Audit: base.Audit, Revision: edits.NewRevision(base.Mesh.Snapshot, base.Audit)}
	after := change.Side{Mesh: head.Mesh, Audit: head.Audit, Revision: edits.NewRevision(head.Mesh.Snapshot, head.Audit)}
	if _, err := change.Analyze(context.Background(), before, after, d, options); err != nil {
		return nil, err
	}
	return &Told{before, after, d, o.Traffic}, nil
}

// Blame confirms the causes of the changed requests by tracing them in at most the given
// number of meshes. state returns the base mesh with some inputs applied. It may omit the Services,
// pods and endpoints outside the given namespaces.
func (t *Told) Blame(state func(inputs []string, namespaces map[string]bool) *mesh.Mesh, most int) error {
	return change.FindCauses(context.Background(), t.base, t.head, t.diff, change.Options{Traffic: t.traffic}, state, most)
}
