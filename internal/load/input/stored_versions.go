package input

import (
	"cmp"
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/install"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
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
	var ofReports, ofSnapshots []mesh.Version
	parse := func(stored string) mesh.Version {
		version, _ := mesh.ParseVersion(cmp.Or(stored, snapshot.DefaultVersion)) // zero in a damaged file
		return version
	}
	for _, r := range sides {
		switch {
		case r.report != nil:
			ofReports = append(ofReports, parse(install.DefaultOfReport(r.report)))
			c.keepPatchOf(r.report)
		case r.isSnapshotFile():
			ofSnapshots = append(ofSnapshots, parse(r.files.Saved.Snapshot.Overrides.DefaultVersion))
		}
	}
	versions := ofReports
	if len(versions) == 0 {
		versions = ofSnapshots
	}
	if len(versions) > 0 {
		c.forBase.DefaultVersion = slices.MaxFunc(versions, mesh.Version.Compare).String()
		c.forHead.DefaultVersion = c.forBase.DefaultVersion
	}
}

// keepPatchOf makes a minor version that is specified for both sides mean the patch release that it meant in a saved report.
func (c *comparison) keepPatchOf(report *result.Audit) {
	specified, isMinor := mesh.ParseMinorVersion(c.forHead.IstioVersion)
	if !isMinor || c.forBase.IstioVersion != c.forHead.IstioVersion {
		return
	}
	for _, plane := range report.Mesh.ControlPlanes {
		stored, _ := mesh.ParseVersion(plane.Version)
		if stored.Minor == specified.Minor && stored.Patch != specified.Patch {
			c.forBase.IstioVersion = plane.Version
			c.forHead.IstioVersion = plane.Version
		}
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
