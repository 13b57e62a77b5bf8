// Package demo reads small example meshes with deliberate mistakes. "shop" uses Istio's own
// APIs, "gateway-api" uses the Gateway API, and "ambient" is partly migrated to ambient mode.
package demo

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/demo"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

// Names are the meshes that there are, the usual one first.
var Names = []string{"shop", "gateway-api", "ambient"}

// Load reads a mesh. Its objects come from files named "demo/…". It fails for a name
// that is not among Names.
func Load(ctx context.Context, name string) (*load.Result, error) {
	if !slices.Contains(Names, name) {
		return nil, fmt.Errorf("unknown demo mesh %q: use one of %s", name, strings.Join(Names, ", "))
	}
	entries, err := demo.Files.ReadDir(name)
	if err != nil {
		return nil, err
	}
	out := &load.Result{}
	for _, e := range entries {
		data, err := demo.Files.ReadFile(path.Join(name, e.Name()))
		if err != nil {
			return nil, err
		}
		r, err := load.Bytes(ctx, path.Join("demo", e.Name()), data, "")
		if err != nil {
			return nil, err
		}
		out.Objects = append(out.Objects, r.Objects...)
		out.Unmodelled = append(out.Unmodelled, r.Unmodelled...)
		out.UnmodelledJSON = append(out.UnmodelledJSON, r.UnmodelledJSON...)
		out.Diagnostics = append(out.Diagnostics, r.Diagnostics...)
	}
	return out, nil
}
