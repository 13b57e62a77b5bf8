package input

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const assumedUnchanged = "This input is not analyzed, and its versions cannot be compared, so it is assumed to be unchanged. " +
	"To check it, compare two revisions of the manifests."

// ToSave returns the content of the mesh's snapshot file.
func (m *Mesh) ToSave() *saved.Mesh {
	out := &saved.Mesh{Snapshot: m.Snapshot, Diagnostics: m.Diagnostics, LacksUnanalyzed: true}
	if m.origin != nil {
		out.Manifests = &saved.Manifests{Releases: m.origin.releases, CustomResources: m.origin.custom, Inject: m.origin.inject}
	}
	if m.files == nil {
		return out
	}
	out.LacksUnanalyzed = lacksUnanalyzed(m.files)
	out.Unanalyzed = keptUnanalyzed(m.files)
	resources, _ := m.files.Rendering.BlockingParts()
	for _, part := range resources {
		out.Unanalyzed = append(out.Unanalyzed, saved.Unanalyzed{
			Object: part.Object, Digest: effect.Digest(part.Digest), Namespace: part.Namespace, Scope: int(part.Scope),
			OnlyExisting: part.OnlyExisting, OnlyNew: part.OnlyNew,
		})
	}
	return out
}

func lacksUnanalyzed(files *load.Result) bool {
	return files.Saved != nil && files.Saved.LacksUnanalyzed
}

// keptUnanalyzed returns the unanalyzed resources of a snapshot file that the manifests on top of it do not replace.
func keptUnanalyzed(files *load.Result) []saved.Unanalyzed {
	if files.Saved == nil {
		return nil
	}
	resources, _ := files.Rendering.BlockingParts()
	return slices.DeleteFunc(slices.Clone(files.Saved.Unanalyzed), func(stored saved.Unanalyzed) bool {
		key := inventory.KeyOf(stored.Object)
		return slices.ContainsFunc(resources, func(part render.Unanalyzed) bool { return inventory.KeyOf(part.Object) == key })
	})
}

// storedUnanalyzedGaps compares the unanalyzed resources of two complete meshes, unless both consist of manifests.
func (c *comparison) storedUnanalyzedGaps(base, head *snapshot.Snapshot) []result.Gap {
	isCompletePair := c.On == "" && c.baseRead != nil && c.headRead != nil && c.Idle == IdleInComparison
	if !isCompletePair || c.baseRead.manifests() && c.headRead.manifests() || c.headRead.isCluster() {
		return nil
	}
	affects := func(part *render.Unanalyzed) bool { return mayAffect(part, base) || mayAffect(part, head) }
	before, after := unanalyzedResources(c.baseRead, c.headRead), unanalyzedResources(c.headRead, c.baseRead)
	_, assumed := c.headRead.summary().BlockingParts()
	compare := func(before, after []render.Unanalyzed) []result.Gap {
		return render.UnanalyzedGaps(c.withoutExcluded(before, after), c.withoutExcluded(after, before), true, affects)
	}
	var gaps []result.Gap
	switch {
	case c.baseRead.isCluster():
		gaps = render.UnknownBaseGaps(after, c.Exclude, affects)
	case lacksUnanalyzed(c.baseRead.files), lacksUnanalyzed(c.headRead.files):
		assumed = slices.Concat(after, assumed)
		if !base.NetworkPoliciesUnread && !head.NetworkPoliciesUnread {
			gaps = compare(cniPolicyNames(base), cniPolicyNames(head))
		}
	default:
		gaps = compare(before, after)
	}
	for _, part := range assumed {
		isReported := slices.ContainsFunc(gaps, func(g result.Gap) bool { return g.Object == part.Object })
		if !isReported && affects(&part) {
			gaps = append(gaps, result.Gap{Kind: result.Assumed, Object: part.Object, Counted: true, Text: assumedUnchanged})
		}
	}
	return gaps
}

// withoutExcluded drops the parts that the other side lacks because of --exclude. A snapshot can have been saved without that flag.
func (c *comparison) withoutExcluded(parts, other []render.Unanalyzed) []render.Unanalyzed {
	inOther := map[snapshot.Key]bool{}
	for i := range other {
		inOther[inventory.KeyOf(other[i].Object)] = true
	}
	return slices.DeleteFunc(slices.Clone(parts), func(part render.Unanalyzed) bool {
		return !inOther[inventory.KeyOf(part.Object)] && part.IsExcluded(c.Exclude)
	})
}

// isCluster is also true for the snapshot of a cluster.
func (r *reading) isCluster() bool {
	return r.live || r.isSnapshotFile() && livecluster.IsSourceOf(r.files.Saved.Snapshot)
}

// unanalyzedResources returns those of one side. A stored resource gets its complete digest if the other side has the same version.
func unanalyzedResources(side, other *reading) []render.Unanalyzed {
	if side.files == nil {
		return nil
	}
	digests := map[string]string{}
	current, _ := other.summary().BlockingParts()
	for _, part := range current {
		digests[effect.Digest(part.Digest)] = part.Digest
	}
	parts, _ := side.files.Rendering.BlockingParts()
	for _, stored := range keptUnanalyzed(side.files) {
		parts = append(parts, render.Unanalyzed{
			Object: stored.Object, Digest: cmp.Or(digests[stored.Digest], stored.Digest), Reason: affectsTraffic,
			Namespace: stored.Namespace, Scope: render.Scope(stored.Scope), OnlyExisting: stored.OnlyExisting, OnlyNew: stored.OnlyNew,
		})
	}
	return parts
}

var affectsTraffic = effect.Problem("the resource can affect traffic, but mesh-audit does not evaluate it.")

// cniPolicyNames returns all that a file of format 19 or less knows about its unanalyzed resources.
func cniPolicyNames(s *snapshot.Snapshot) (parts []render.Unanalyzed) {
	for _, gap := range s.Gaps {
		policy := gap.Object
		if isPolicy, _ := snapshot.CNIPolicyKind(policy.Kind); isPolicy {
			parts = append(parts, render.Unanalyzed{
				Object: policy, Digest: effect.Digest(inventory.KeyOf(policy)), Reason: affectsTraffic,
				Scope: render.AffectsPods, Namespace: policy.Namespace,
			})
		}
	}
	return parts
}
