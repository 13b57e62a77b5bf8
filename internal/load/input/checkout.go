package input

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// readCheckout reads the named paths of a copy of the repository. As in a revision, file names and GitOps paths start at its root.
func (c *comparison) readCheckout(ctx context.Context, dir string, isBase bool) (*reading, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	// Trials read the tree later. The garbage collector closes it.
	own := &c.Options.Options
	if isBase && c.BaseInput != nil {
		own = c.BaseInput
	}
	from := c.Options
	from.Tree = c.Rendering.Staged.Over(source.Checkout(root.FS(), dir, nil), dir)
	from.MayBeMissing, from.Cache = true, c.cache
	from.Filenames, from.Recursive = fromCheckout(dir, own.Filenames...), own.Recursive
	from.Kustomize, from.Kustomizations = "", fromCheckout(dir, own.AllKustomizations()...)
	rendering := &from.Rendering
	rendering.WorkTree = dir
	rendering.Generator = own.Rendering.Generator
	rendering.Generator.Dir = dir
	rendering.MayBeBroken = isBase
	rendering.HasHead = isBase && c.Rendering.BaseIsCheckout && c.Rendering.HeadIsCheckout
	rendering.Values = fromCheckout(dir, own.Rendering.Values...)
	rendering.AddedKustomizations = fromCheckout(dir, c.Rendering.AddedKustomizations...)
	rendering.Variables = own.Rendering.Variables
	rendering.Releases = slices.Clone(own.Rendering.Releases)
	for i := range rendering.Releases {
		declared := &rendering.Releases[i].Source
		declared.File = fromCheckout(dir, declared.File)[0]
	}
	if !isBase && (c.Rendering.BaseIsCheckout || c.baseRead.tree != nil) {
		rendering.Base = c.baseRead.summary()
	}
	c.shareHosts(rendering, isBase)
	files, err := from.load(ctx)
	if err != nil {
		return nil, err
	}
	return &reading{label: dir, files: files, missing: files.Missing}, nil
}

// fromCheckout makes paths relative to a checkout. A path outside it becomes absolute.
func fromCheckout(dir string, names ...string) (paths []string) {
	root, _ := slashpath.Abs(dir) // without a current directory, reading the paths fails
	for _, name := range names {
		name, _ = slashpath.Abs(name)
		if inside, err := slashpath.Rel(root, name); err == nil && filepath.IsLocal(inside) {
			name = inside
		}
		paths = append(paths, name)
	}
	return paths
}
