package input

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/install"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// outdatedVersions returns the version ranges that a snapshot file or saved report resolved differently from this release.
// The manifests that it is compared with use those versions, so that unchanged manifests derive the same resources.
func (r *reading) outdatedVersions() install.Resolved {
	switch {
	case r.report != nil:
		return install.Outdated(r.report.Gaps)
	case r.files != nil && r.files.Saved != nil:
		return install.Outdated(r.files.Saved.Snapshot.Gaps)
	default:
		return nil
	}
}

// resolveBaseLikeHead reads the manifests of the base again if the head is a stored file with outdated versions.
func (c *comparison) resolveBaseLikeHead(ctx context.Context) (err error) {
	outdated := c.headRead.outdatedVersions()
	if outdated == nil || !c.baseRead.manifests() || c.Base == load.Stdin {
		return nil
	}
	c.resolved = outdated
	c.baseRead, err = c.read(ctx, c.Base, "--base")
	return err
}

// noteOtherResolutions marks a stored file that resolved a version range differently from the stored file that it is compared with.
// Neither file has the manifests, so the resources that they derived from the range still differ.
func noteOtherResolutions(base, head *Mesh) {
	if base.savedIn == "" || head.savedIn == "" || base.Snapshot == nil || head.Snapshot == nil {
		return
	}
	for _, pair := range [][2]*Mesh{{base, head}, {head, base}} {
		stored, other := pair[0], pair[1]
		if install.Outdated(stored.Snapshot.Gaps) != nil && install.Outdated(other.Snapshot.Gaps) == nil {
			stored.Snapshot.Gaps = append(slices.Clip(stored.Snapshot.Gaps), effect.SaveAgain(stored.savedIn))
		}
	}
}

// updatePatches analyzes both meshes with the newest patch releases. A saved report cannot be predicted again, so its versions stay.
func updatePatches(base, head *Mesh) {
	if base.Snapshot == nil || head.Snapshot == nil {
		return
	}
	for _, m := range []*Mesh{base, head} {
		for _, cluster := range m.Snapshot.Clusters() {
			install.UpdatePatches(cluster)
		}
	}
}
