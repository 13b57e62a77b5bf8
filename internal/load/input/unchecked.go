package input

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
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

// markResolvedConflicts lets the user accept each new conflict of overlays that no environment has with the head's settings.
func (c *comparison) markResolvedConflicts(ctx context.Context, head *Mesh) {
	isConflict := func(gap result.Gap) bool { return gap.Unacceptable }
	if c.Rendering.HeadEnvironments == nil || head.tree == nil || !slices.ContainsFunc(head.Snapshot.Gaps, isConflict) {
		return
	}
	var remaining []string
	for _, options := range c.Rendering.HeadEnvironments() {
		_, err := c.renderInTree(ctx, options, head.tree)
		if conflict, found := errors.AsType[*render.Conflict](err); found {
			remaining = append(remaining, conflict.Sources...)
		}
	}
	head.Snapshot.Gaps = slices.Clone(head.Snapshot.Gaps)
	for i, gap := range head.Snapshot.Gaps {
		if isConflict(gap) && !slices.Contains(remaining, gap.Object.Name) {
			gap.Unacceptable = false
			head.Snapshot.Gaps[i] = effect.Problem("%s", effect.MessageOf(gap).Problem).
				Explain("The new settings resolve this conflict, but the check uses the earlier ones.").
				Next("Check that the new settings cover everything that you deploy, and accept the change.").Describe(gap)
		}
	}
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
