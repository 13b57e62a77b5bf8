package meshaudit_test

import (
	"context"
	"io"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/complete"
	"github.com/mesh-audit/mesh-audit/audit/fates"
	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/lint"
	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/plugin"
	"github.com/mesh-audit/mesh-audit/report"
)

// This file stops compiling if a documented function or field is removed, or changes its type.
var (
	_ func(*snapshot.Snapshot, audit.Options) (*result.Audit, error)                         = audit.Run
	_ func(*snapshot.Snapshot, audit.Options) (*audit.Computation, error)                    = audit.Compute
	_ func(*result.Audit, *result.Audit, string, string) *result.Diff                        = audit.Compare
	_ func(*audit.Computation) *audit.Mesh                                                   = (*audit.Computation).Mesh
	_ func(context.Context, load.Options) (*load.Result, error)                              = load.Files
	_ func(*load.Result) *snapshot.Snapshot                                                  = (*load.Result).Snapshot
	_ func(*load.Result, complete.Options)                                                   = complete.Apply
	_ func(*input.Options, context.Context) (*input.Mesh, error)                             = (*input.Options).Read
	_ func(*input.Sides, context.Context) (*input.Mesh, *input.Mesh, error)                  = (*input.Sides).Read
	_ func(*snapshot.Snapshot, lint.Options) (*result.Lint, error)                           = lint.Run
	_ func(fates.Side, fates.Side, *result.Diff, fates.Options) ([]result.CallChange, error) = fates.Compare
	_ func(io.Writer, *result.Audit, report.ScopeOptions) error                              = report.Scope
	_ func(io.Writer, *result.Diff, report.DiffOptions) error                                = report.Diff
	_ func(io.Writer, *result.Lint, report.ScopeOptions) error                               = report.Lint
	_ func(io.Writer, *result.Audit, report.DataOptions) error                               = report.JSON
	_ func(io.Writer, any) error                                                             = report.DocumentJSON
	_ func(context.Context, []string, genericiooptions.IOStreams) int                        = plugin.Main

	progress = func(_, _ int) {}
	files    = load.Options{
		Filenames: []string{load.Stdin}, Kustomizations: []string{}, Recursive: true, Namespace: "", Stdin: io.MultiReader(),
	}

	_ = audit.Options{Select: audit.Selection{}, Details: true, Messages: true, Progress: progress}
	_ = audit.Selection{Cluster: "", Namespace: "", Pod: "", Workload: "", Labels: func(map[string]string) bool { return true }}
	_ = audit.Computation{Audit: &result.Audit{}}
	_ = load.Result{Diagnostics: []result.Diagnostic{}}
	_ = input.Sides{Options: input.Options{Options: files, Demo: "", Inject: []string{}}, Base: "", Head: "", On: "", Delete: []string{}}
	_ = input.Mesh{Snapshot: &snapshot.Snapshot{}, Label: "", Diagnostics: []result.Diagnostic{}, Report: &result.Audit{}}
	_ = lint.Options{Severities: map[string]result.Severity{}, Known: &result.Lint{}, Budget: int64(0), Progress: progress}
	_ = fates.Side{Mesh: &audit.Mesh{}, Audit: &result.Audit{}}
	_ = fates.Options{Progress: progress}
	_ = report.ScopeOptions{Wide: true, All: true, Color: true, Width: 0, FullTables: true, InputFlags: "", InputStep: "", Announced: true}
	_ = report.DiffOptions{All: true, Type: "", Color: true, Width: 0, Announced: true}
	_ = report.DataOptions{Resources: true, Details: true}
)
