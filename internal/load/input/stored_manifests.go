package input

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// storedManifests is nil unless the reading is a snapshot of manifests, in format 21 or later.
func (r *reading) storedManifests() *saved.Manifests {
	if r == nil || !r.isSnapshotFile() {
		return nil
	}
	return r.files.Saved.Manifests
}

// hasGuessedSidecars reports a snapshot of manifests that was saved without --inject.
func (r *reading) hasGuessedSidecars() bool {
	return r.storedManifests() != nil && len(r.storedManifests().Inject) == 0
}

// forInjection turns such a snapshot back into its manifests, so that they lead to the same guess.
func (r *reading) forInjection() *reading {
	if !r.hasGuessedSidecars() {
		return r
	}
	files := overlay.Manifests(r.files.Saved.Snapshot)
	files.Objects = append(files.Objects, r.files.Objects...)
	return &reading{files: files}
}

// hasStoredManifests reports whether some layers include a snapshot of manifests, and nothing from a cluster or an earlier release.
func hasStoredManifests(layers ...*reading) bool {
	isOther := func(r *reading) bool { return r != nil && r.storedManifests() == nil && !r.manifests() }
	isStored := func(r *reading) bool { return r.storedManifests() != nil }
	return slices.ContainsFunc(layers, isStored) && !slices.ContainsFunc(layers, isOther)
}

// assumeForStored gives a comparison with a snapshot of manifests the placeholders of a comparison with those manifests.
func (c *comparison) assumeForStored(base, head *Mesh) {
	if !hasStoredManifests(c.rest, c.baseRead, c.headRead) || base.Snapshot.Running() || head.Snapshot.Running() {
		return
	}
	below := cmp.Or(c.rest, c.baseRead)
	if c.rest == nil && c.overlaid == nil {
		below = nil
	}
	var removed *reading
	if c.rest != nil {
		removed = c.baseRead
	}
	if c.Idle != IdleInComparison {
		c.assumeForOneStored(head, below, removed, cmp.Or(c.headRead, c.overlaid))
		return
	}
	before := c.restore(base, c.rest, nil, c.baseRead)
	after := c.restore(head, below, removed, cmp.Or(c.headRead, c.overlaid))
	for i, old := range before.Files.Releases {
		isSame := func(r release.Release) bool {
			return r.Namespace == old.Namespace && r.Name == old.Name && r.Digest == old.Digest
		}
		if at := slices.IndexFunc(after.Files.Releases, isSame); at >= 0 && (c.rest == nil || c.Base == "") {
			before.Files.Releases[i] = after.Files.Releases[at] // the snapshot lacks most of its values
		}
	}
	before.Files.GatewayPatches = after.Files.GatewayPatches
	before.AssumeGatewayPods = c.Rendering.Trial.Assumes == render.WithGatewayPods
	placeholder.AddToPair(before, after)
	placeholder.AddObserved(before, after, c.observed())
	pair := placeholder.Replace([]*snapshot.Snapshot{base.Snapshot, head.Snapshot}, []placeholder.Input{before, after})
	base.Snapshot, head.Snapshot = pair[0], pair[1]
	head.Snapshot.Gaps = placeholder.WithRemovedReleases(head.Snapshot, before.Files.Releases, after.Files.Releases)
}

// assumeForOneStored is like assumeForStored. The snapshot already has the placeholders of a single mesh, except for Gateways.
func (o *Options) assumeForOneStored(m *Mesh, below, removed, top *reading) {
	in := o.restore(m, below, removed, top)
	m.origin.backends = placeholder.Add(in)
	isNew := func(key snapshot.Key) bool { return !m.Snapshot.Has(key) }
	if o.AssumeGateways && slices.ContainsFunc(overlay.KeysOf(in.Files), isNew) {
		m.Snapshot = placeholder.Replace([]*snapshot.Snapshot{m.Snapshot}, []placeholder.Input{in})[0]
	}
}

// restore returns the manifests of a mesh, and sets its origin. The mesh is top overlaid on below, without what only removed has.
func (o *Options) restore(m *Mesh, below, removed, top *reading) placeholder.Input {
	lower, gone, upper := below.declared(), removed.declared(), top.declared()
	files := overlay.Manifests(m.Snapshot)
	files.Releases = append(withoutReleases(lower.Releases, slices.Concat(gone.Releases, upper.Releases)), upper.Releases...)
	files.CustomResources = slices.Concat(
		effect.Unmatched(lower.CustomResources, gone.CustomResources, func(key snapshot.Key) snapshot.Key { return key }), upper.CustomResources)
	files.GatewayPatches = top.files.GatewayPatches
	chosen := *o
	if len(o.Inject) == 0 {
		chosen.Inject = slices.Concat(lower.Inject, upper.Inject)
	}
	m.origin = chosen.originOf(files)
	others := o.remoteFiles()
	for _, remote := range m.Snapshot.Remotes {
		others = append(others, &load.Result{Saved: &saved.Mesh{Snapshot: remote.Snapshot}})
	}
	return placeholder.Input{Files: files, Overrides: m.Snapshot.Overrides, OtherClusters: others, AssumeGateways: o.AssumeGateways}
}

// declared returns the releases and custom resources of a snapshot and of the manifests that were read with it.
func (r *reading) declared() saved.Manifests {
	if r == nil {
		return saved.Manifests{}
	}
	all := *cmp.Or(r.storedManifests(), &saved.Manifests{})
	all.Releases = append(withoutReleases(all.Releases, r.files.Releases), r.files.Releases...)
	all.CustomResources = slices.Concat(all.CustomResources, r.files.CustomResources)
	return all
}

func withoutReleases(releases, others []release.Release) []release.Release {
	return effect.Unmatched(releases, others, func(r release.Release) [2]string { return [2]string{r.Namespace, r.Name} })
}
