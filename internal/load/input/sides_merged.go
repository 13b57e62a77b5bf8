package input

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/install"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// canMerge reports manifests without running pods. Other manifests are merged with them before anything is synthesized.
func (r *reading) canMerge() bool { return r != nil && r.manifests() && !placeholder.IsExport(r.files) }

// merged makes both sides from the manifests of rest: the base with those of before, and the head with those of after.
// Without an earlier revision, before is nil.
func (c *comparison) merged(ctx context.Context, rest, before, after *reading, labels [2]string) (base, head *Mesh, err error) {
	mesh := rest.files.Snapshot()
	mesh.Overrides = c.forBase
	var revisions *overlay.Revisions
	if before == nil {
		before = &reading{files: &load.Result{}}
		c.placeAsDeployed(mesh, after.files)
	} else {
		c.placeAsDeployed(mesh, before.files, after.files)
		revisions = overlay.CompareRevisions(before.files, after.files, c.forHead)
	}
	gone, _ := c.deletions(mesh, after.files) // deleteSynthesized reports the names that the completed mesh lacks too
	a := &reading{label: labels[0], tree: before.tree}
	a.files = before.mergeInto(rest, mesh, overlay.Options{Revisions: revisions})
	b := &reading{label: labels[1], tree: after.tree}
	b.files = after.mergeInto(rest, mesh, overlay.Options{Revisions: revisions, Delete: gone})
	install.ResolveEnvironment(a.files.Objects)
	install.ResolveEnvironment(b.files.Objects)
	if c.Idle != IdleInComparison {
		return c.separately(ctx, a, b)
	}
	base, head, err = c.pair(ctx, a, b)
	if err != nil {
		return nil, nil, err
	}
	return base, head, c.deleteSynthesized(base, head, after.files)
}

// mergeInto returns the manifests of both readings. r adopts their summary, in which reportUnanalyzed looks for hidden edits.
func (r *reading) mergeInto(below *reading, mesh *snapshot.Snapshot, o overlay.Options) *load.Result {
	all := overlay.Merge(below.files, mesh, r.files, o)
	if r.files.Rendering != nil {
		r.files.Rendering = all.Rendering
	}
	return all
}

// separately completes two versions as single meshes, for the commands that do not compare them. The head decides on injection.
func (c *comparison) separately(ctx context.Context, a, b *reading) (base, head *Mesh, err error) {
	c.isSeparate = true
	c.inject, err = c.injection([]*reading{b})
	if err != nil {
		return nil, nil, err
	}
	head, err = c.mesh(ctx, b, c.forHead)
	if err != nil {
		return nil, nil, err
	}
	head.inject = c.inject
	base, err = c.mesh(ctx, a, c.forBase)
	return base, head, err
}

// deleteSynthesized applies the values of --delete that name no manifest, such as the Deployment that istiod creates for a Gateway.
func (c *comparison) deleteSynthesized(base, head *Mesh, files *load.Result) error {
	gone, err := c.namedDeletions(base.Snapshot, files)
	if err == nil && slices.ContainsFunc(gone, head.Snapshot.Has) {
		options := overlay.Options{Overrides: c.forHead, Inject: c.inject, Delete: gone}
		head.Snapshot = overlay.Apply(head.Snapshot, &load.Result{}, options)
	}
	return err
}
