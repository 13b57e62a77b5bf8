// Package load renders and decodes manifests.
package load

import (
	"context"

	"github.com/mesh-audit/mesh-audit/internal/load"
)

// Stdin is the file name that makes Files read Options.Stdin.
const Stdin = load.Stdin

// Options name the manifests. The supported fields are Filenames, Kustomizations, Recursive, Namespace and Stdin.
type Options = load.Options

// Result has the decoded resources. The supported members are the field Diagnostics and the method Snapshot.
type Result = load.Result

// Files reads everything that the options name. It returns an error if it cannot start, for example because a path is missing.
// Problems with individual files, charts and documents are in Result.Diagnostics.
func Files(ctx context.Context, o Options) (*Result, error) { return load.Files(ctx, o) }
