// Package lint finds failing routes and configuration that has no effect.
package lint

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Options control a run. The supported fields are Severities, Known, Budget and Progress.
type Options = lint.Options

// Run checks a mesh with all rules.
func Run(snap *snapshot.Snapshot, o Options) (*result.Lint, error) { return lint.Run(snap, o) }
