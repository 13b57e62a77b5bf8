package settings

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitignore"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// added returns the paths that the head's settings list under a key, and the base's do not.
func (c *comparison) added(key string) (names []string) {
	before := c.Base.movedTo(c.Head.Name).paths(key)
	for _, name := range c.Head.paths(key) {
		if !slices.Contains(before, name) {
			names = append(names, name)
		}
	}
	return names
}

func (f File) paths(key string) (names []string) {
	if key != "remote" {
		return f.Values(key)
	}
	for _, remote := range f.Remotes() {
		names = append(names, remote.Path)
	}
	return names
}

// markAddedPaths identifies the inputs that the change chooses. They get less trust than those of flags and of the base's settings.
func (c *comparison) markAddedPaths(sides *input.Sides, typed map[string]bool) {
	rendering := &sides.Rendering
	for _, key := range []string{"filename", "kustomize", "values", "on", "remote"} {
		if !typed[key] {
			rendering.AddedPaths = slices.Concat(rendering.AddedPaths, c.added(key))
		}
	}
	if !typed["kustomize"] {
		rendering.AddedKustomizations = c.added("kustomize")
	}
}

// checkMeshConfig keeps a change from presenting a private file as its mesh configuration, which errors and reports quote.
func (c *comparison) checkMeshConfig(ctx context.Context) error {
	names := c.Head.Values("mesh-config")
	if len(names) == 0 || c.repo == nil || c.Base.tree == nil {
		return nil
	}
	name := names[0]
	if len(c.added("mesh-config")) == 0 && !c.repo.Modified(ctx, c.baseRev, name) {
		return nil
	}
	if !c.Head.workTree && c.Head.has(c.places, name) { // a revision has no private files
		return nil
	}
	top, err := c.repo.Top()
	if err != nil {
		return err
	}
	workTree, err := gitignore.Open(ctx, top, c.Base.tree)
	if err != nil {
		return err
	}
	root := source.Open(nil, top)
	file := root.At(name)
	if inside := c.places.At(result.Source{File: name}).File; inside != "" {
		file = root.Join(inside)
	}
	if file.IsMissing() { // reading it reports the error
		return nil
	}
	_, err = file.ReadRaw(userfile.Config)
	if err == nil && workTree.Ignores(file.Resolved().From(root)) {
		err = errors.New("a change cannot select a file that Git ignores")
	}
	if err != nil {
		return fmt.Errorf("%w %s: %w. To use this file, specify --mesh-config", errMeshConfig, name, source.Cause(err))
	}
	return nil
}
