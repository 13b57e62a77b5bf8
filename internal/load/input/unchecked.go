package input

import (
	"cmp"
	"context"
	"errors"
	"io/fs"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

// renderUnchecked shows which files the environments that the command omits read. It downloads nothing.
func (c *comparison) renderUnchecked(ctx context.Context, trees ...fs.FS) (summaries []*render.Summary) {
	if c.Rendering.UncheckedEnvironments == nil {
		return nil
	}
	for _, options := range c.Rendering.UncheckedEnvironments() {
		for _, tree := range trees {
			rendered, err := c.renderInTree(ctx, options, tree)
			if err == nil { // otherwise, the environment is not known to read any file
				summaries = append(summaries, &rendered.Summary)
			}
		}
	}
	return summaries
}

func (c *comparison) renderInTree(ctx context.Context, o render.Options, tree fs.FS) (*render.Result, error) {
	var settingsErr, filesErr, buildsErr error
	o.Settings, settingsErr = c.renderingInTree(&o.Settings)
	o.Filenames, filesErr = c.allInRepository(o.Filenames)
	o.Kustomizations, buildsErr = c.allInRepository(o.Kustomizations)
	if err := errors.Join(settingsErr, filesErr, buildsErr); err != nil {
		return nil, err
	}
	o.Tree = tree
	o.Base = nil
	o.MayBeMissing = true
	o.Network = render.NetworkDenied
	o.Namespace = cmp.Or(o.Namespace, "default")
	o.Analyzed = func(string, string) bool { return true }
	return render.Run(ctx, o)
}

func (c *comparison) allInRepository(names []string) (paths []string, _ error) {
	for _, name := range names {
		inside, err := c.inRepository(name)
		if err != nil {
			return nil, err
		}
		paths = append(paths, inside)
	}
	return paths, nil
}
