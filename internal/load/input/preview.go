package input

import (
	"context"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
)

// preview returns the mesh that the files describe, and that mesh with the deletions and control plane of the options.
func (c *comparison) preview(ctx context.Context) (base, head *Mesh, err error) {
	files, err := c.readChange(ctx)
	if err != nil {
		return nil, nil, err
	}
	c.baseRead = &reading{label: strings.Join(c.inputNames(), ", "), files: files}
	layers := []*reading{c.baseRead}
	if c.On != "" {
		rest, err := c.readRest(ctx)
		if err != nil {
			return nil, nil, err
		}
		layers = []*reading{rest, c.baseRead}
	}
	c.keepStoredDefault(layers[0])
	nothing := &reading{label: c.changeLabel(), files: &load.Result{}}
	if all := layers[0]; all.canMerge() {
		if c.On != "" {
			mesh := all.files.Snapshot()
			c.placeAsDeployed(mesh, files)
			all = &reading{label: c.baseRead.label + " on " + all.label, files: c.baseRead.mergeInto(all, mesh, overlay.Options{})}
		}
		return c.merged(ctx, all, nil, nothing, [2]string{all.label, nothing.label + " on " + all.label})
	}
	c.assumeAmbientProfile(layers...)
	if c.inject, err = c.injection(layers); err != nil {
		return nil, nil, err
	}
	if base, err = c.mesh(ctx, layers[0], c.forBase); err != nil {
		return nil, nil, err
	}
	if overrides := c.forBase.On(layers[0].overrides()); c.On != "" {
		c.placeAsDeployed(base.Snapshot, files)
		c.checkOverlay(files, files, overrides, base.Snapshot)
		base = c.lay(base, c.baseRead, overlay.Options{Overrides: overrides, Delete: prunedSince(layers[0], files)})
	}
	gone, err := c.deletions(base.Snapshot, nothing.files)
	if err != nil {
		return nil, nil, err
	}
	return base, c.lay(base, nothing, overlay.Options{Overrides: c.forHead.On(layers[0].overrides()), Delete: gone}), nil
}
