package input

import (
	"cmp"
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/install"
	"github.com/mesh-audit/mesh-audit/internal/load/migrate"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// outdatedVersions returns the version ranges that a snapshot file or saved report resolved differently from this release.
// The manifests that it is compared with use those versions, so that unchanged manifests derive the same resources.
func (r *reading) outdatedVersions() install.Resolved {
	switch {
	case r.report != nil:
		return install.Outdated(r.report.Gaps)
	case r.isSnapshotFile():
		return install.Outdated(r.files.Saved.Snapshot.Gaps)
	default:
		return nil
	}
}

// keepStoredDefault makes both sides assume the Istio version that a stored file assumed, so that it still equals its manifests.
// A saved report decides, because it cannot be predicted again. Of two snapshot files, the newer version applies.
func (c *comparison) keepStoredDefault(sides ...*reading) {
	var ofReports, ofSnapshots []string
	for _, r := range sides {
		switch {
		case r.report != nil:
			ofReports = append(ofReports, install.EarlierDefaultOfReport(r.report))
			c.keepPatchOf(r.report)
		case r.isSnapshotFile():
			ofSnapshots = append(ofSnapshots, install.EarlierDefault(r.files.Saved.Snapshot))
		}
	}
	versions := ofReports
	if len(versions) == 0 {
		versions = ofSnapshots
	}
	version := cmp.Or(versions...)
	if slices.Contains(versions, "") {
		version = snapshot.DefaultVersion
	}
	c.forBase.DefaultVersion = version
	c.forHead.DefaultVersion = version
}

// keepPatchOf makes a minor version that is specified for both sides mean the patch release that it meant in a saved report.
func (c *comparison) keepPatchOf(report *result.Audit) {
	earlier := migrate.EarlierPatch(c.forHead.IstioVersion)
	isForBoth := earlier != "" && c.forBase.IstioVersion == c.forHead.IstioVersion
	if isForBoth && slices.ContainsFunc(report.Mesh.ControlPlanes, func(p result.ControlPlane) bool { return p.Version == earlier }) {
		c.forBase.IstioVersion = earlier
		c.forHead.IstioVersion = earlier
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

// alignStoredPatches gives a snapshot file the patch releases of the stored file that it is compared with.
func (c *comparison) alignStoredPatches(base, head *Mesh) {
	file, other := base, head
	if file.Snapshot == nil {
		file, other = head, base
	}
	if file.Snapshot == nil || !c.baseRead.isStored() || !c.headRead.isStored() {
		return
	}
	older := c.headRead
	if c.baseRead.outdatedVersions() != nil {
		older = c.baseRead
	}
	for name, cluster := range file.Snapshot.Clusters() {
		mayHideEdit := install.AdoptPatches(cluster, other.storedCluster(name))
		if mayHideEdit {
			cluster.Gaps = append(slices.Clip(cluster.Gaps), effect.SaveAgain(older.label))
		}
	}
}

func (r *reading) isStored() bool { return r != nil && (r.report != nil || r.isSnapshotFile()) }

func (m *Mesh) storedCluster(name string) (stored install.Stored) {
	if m.Snapshot == nil {
		stored.Gaps = m.Report.Gaps
		stored.Digests = map[snapshot.Key]string{}
		for i := range m.Report.Objects {
			o := &m.Report.Objects[i]
			switch {
			case o.Cluster != name:
			case o.Kind == "Pod":
				stored.Pods = append(stored.Pods, inventory.KeyOf(o.Ref))
			default:
				stored.Digests[inventory.KeyOf(o.Ref)] = o.Digest
			}
		}
		return stored
	}
	cluster := m.Snapshot.In(name)
	stored.Gaps, stored.Snapshot = cluster.Gaps, cluster
	for i := range cluster.Pods {
		stored.Pods = append(stored.Pods, cluster.Pods[i].Key())
	}
	return stored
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
