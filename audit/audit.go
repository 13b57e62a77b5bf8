// Package audit predicts the configuration that istiod sends to each proxy, and compares two predictions.
package audit

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Options control a prediction. The supported fields are Select, Details, Messages and Progress.
type Options = audit.Options

// Selection limits a prediction to some proxies. The supported fields are Cluster, Namespace, Pod, Workload and Labels.
type Selection = audit.Selection

// Computation is a prediction with its mesh. The supported members are the field Audit and the method Mesh.
type Computation = audit.Computation

// Mesh is a snapshot as each istiod sees it. It has no supported members: pass it to package fates.
type Mesh = audit.Mesh

// Run predicts the configuration of the selected proxies.
func Run(snap *snapshot.Snapshot, o Options) (*result.Audit, error) { return audit.Run(snap, o) }

// Compute is like Run, but also returns the mesh, through which requests can be traced.
func Compute(snap *snapshot.Snapshot, o Options) (*Computation, error) { return audit.Compute(snap, o) }

// Compare lists the differences between two predictions, which must have Details. The labels name them in reports.
func Compare(base, head *result.Audit, baseLabel, headLabel string) *result.Diff {
	return audit.Compare(base, head, baseLabel, headLabel)
}
