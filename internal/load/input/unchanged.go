package input

import (
	"bytes"
	"context"
	"io/fs"
	"reflect"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// pairedWithHead returns the base's tree. With SkipUnchanged, loading from it stops if the head has the same files.
func (c *comparison) pairedWithHead(ctx context.Context, base *reading) fs.FS {
	if !c.Rendering.SkipUnchanged || !c.onlyFilesDiffer() || c.generatedOutputDiffers(ctx) {
		return base.tree
	}
	// Reading the head reports any error.
	if _, revision := c.Revisions(); revision != "" {
		if head, err := c.openRevision(ctx, revision, "--head"); err == nil {
			return source.Pair(base.tree, head.tree, base.submodules)
		}
	} else if c.Head == "" && c.repo.top != "" {
		if head, err := c.openWorkTree(ctx); err == nil {
			return source.Pair(base.tree, head, base.submodules)
		}
	}
	return base.tree
}

// onlyFilesDiffer reports whether both sides describe one cluster with the same settings.
func (c *comparison) onlyFilesDiffer() bool {
	settingsOf := func(o *load.Options) []any {
		rendering := o.Rendering
		rendering.Pool, rendering.Downloads, rendering.CacheDir, rendering.Comparison = nil, nil, "", render.Comparison{}
		rendering.Ignored = nil
		return []any{o.Filenames, o.AllKustomizations(), o.Recursive, rendering}
	}
	return len(c.Delete)+len(c.Remotes)+len(c.BaseRemotes)+len(c.HeadRemotes)+len(c.SettingsGaps) == 0 && c.Prune == nil &&
		reflect.DeepEqual(c.forBase, c.forHead) &&
		(c.BaseInput == nil || reflect.DeepEqual(settingsOf(c.BaseInput), settingsOf(&c.Options.Options)))
}

// generatedOutputDiffers runs the command of --render on both sides. Reading the sides reuses the results, and reports any error.
func (c *comparison) generatedOutputDiffers(ctx context.Context) bool {
	base, head := c.Rendering.Generator, c.Rendering.Generator
	if base.Command == "" {
		return false
	}
	base.Revision, head.Revision = c.Revisions()
	if c.Head != "" && head.Revision == "" {
		return true
	}
	before, baseErr := base.Output(ctx)
	after, headErr := head.Output(ctx)
	return baseErr != nil || headErr != nil || !bytes.Equal(before, after)
}
