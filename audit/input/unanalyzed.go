package input

import (
	"cmp"
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
	"github.com/mesh-audit/mesh-audit/internal/shared/release"
)

// summary is nil unless the reading consists of manifests.
func (r *reading) summary() *render.Summary {
	if r == nil || !r.manifests() {
		return nil
	}
	return r.files.Rendering
}

// reportUnanalyzed adds a gap for each part of the change that the comparison cannot see.
// It needs the manifests of both sides, because a cluster or snapshot does not show which parts changed.
func (c *comparison) reportUnanalyzed(base, head *Mesh) {
	if base.Snapshot == nil || head.Snapshot == nil {
		return
	}
	gaps := c.SettingsGaps
	before, after := c.baseRead.summary(), c.headRead.summary()
	switch {
	case before == nil:
	case after != nil:
		base.Snapshot.Gaps = slices.Concat(base.Snapshot.Gaps, unknownInBase(c.baseRead.files.Releases, c.headRead.files.Releases))
		gaps = slices.Concat(gaps, c.emptyBaseGaps(), hiddenChanges(before, after, base.Snapshot, head.Snapshot))
	case c.overlaid.summary() != nil:
		gaps = slices.Concat(gaps, unanalyzedGaps(before, c.overlaid.summary(), false, base.Snapshot, head.Snapshot))
	}
	head.Snapshot.Gaps = slices.Concat(head.Snapshot.Gaps, gaps)
}

// hiddenChanges compares two versions of the manifests of one cluster, and returns the changes that the analysis omits.
func hiddenChanges(before, after *render.Summary, base, head *snapshot.Snapshot) []result.Gap {
	if before == nil || after == nil {
		return nil
	}
	return slices.Concat(render.CompareDefinitions(before, after),
		unanalyzedGaps(before, after, true, base, head), identityGaps(after.Unanalyzed, base, head))
}

// unknownInBase reports the releases that could be downloaded only for the head, for example from a repository that moved.
// Their resources look new, although they might be deployed already. Istio's charts are translated from their values.
func unknownInBase(base, head []release.Release) (gaps []result.Gap) {
	for _, old := range base {
		isSame := func(r release.Release) bool { return inventory.KeyOf(r.Object) == inventory.KeyOf(old.Object) }
		stillFails := func(r release.Release) bool { return isSame(r) && r.Chart == old.Chart && !r.Rendered }
		if old.DownloadFailed && !slices.ContainsFunc(head, stillFails) &&
			(old.Chart == "" || !old.MayBeIstio() && slices.ContainsFunc(head, isSame)) {
			gaps = append(gaps, result.Gap{Kind: result.Unread, Object: old.Object, All: true,
				Text: "The earlier version of " + old.Name + " could not be downloaded, so its resources cannot be compared."})
		}
	}
	return gaps
}

// emptyBaseGaps detects paths that no revision contains, such as a directory of generated manifests.
// Every resource in them would look new in every comparison, so no request could be lost.
func (c *comparison) emptyBaseGaps() (gaps []result.Gap) {
	const advice = " If the manifests are generated, generate them for both revisions and compare the two directories."
	for _, name := range c.untracked {
		gaps = append(gaps, effect.Unknown(result.Ref{}, "Git ignores %s, so it has no earlier version to compare with."+advice, name))
	}
	if len(gaps) == 0 && c.On == "" && len(c.baseRead.missing) > 0 && len(c.baseRead.summary().Definitions) == 0 {
		const text = "The input has no workloads or routes in %s, so there are no requests to check against the change."
		gaps = append(gaps, effect.Unknown(result.Ref{}, text+advice, c.baseRead.label))
	}
	return gaps
}

func unanalyzedGaps(before, after *render.Summary, seesRemovals bool, base, head *snapshot.Snapshot) []result.Gap {
	return render.UnanalyzedGaps(before.Unanalyzed, after.Unanalyzed, seesRemovals, func(part *render.Unanalyzed) bool {
		return mayAffect(part, base) || mayAffect(part, head)
	})
}

func mayAffect(part *render.Unanalyzed, m *snapshot.Snapshot) bool {
	if part.Namespace == "" || part.Namespace == "istio-system" {
		return true
	}
	for i := range m.Namespaces {
		if ns := &m.Namespaces[i]; ns.Name == part.Namespace &&
			(ns.Labels["istio-injection"] == "enabled" || ns.Labels["istio.io/rev"] != "" || snapshot.RequestsAmbient(ns.Labels, nil)) {
			return true
		}
	}
	for i := range m.Pods {
		if pod := &m.Pods[i]; pod.Namespace == part.Namespace &&
			(part.Scope == render.AffectsPods || pod.Proxy != nil || snapshot.RequestsAmbient(nil, pod.Labels)) {
			return true
		}
	}
	for i := range m.Istiods {
		if m.Istiods[i].Namespace == part.Namespace {
			return true
		}
	}
	return false
}

// tolerateUnchangedReferences keeps a submodule, Git LFS pointer or unreadable link from blocking changes that do not affect it.
func (c *comparison) tolerateUnchangedReferences(ctx context.Context, base, head *reading) {
	if base.tree == nil || base.summary() == nil || head.summary() == nil {
		return
	}
	for _, name := range base.summary().References {
		isUnread := func(g result.Gap) bool {
			return g.Kind == result.Unread && g.Object.Kind == "File" && g.Object.Name == name
		}
		if !slices.ContainsFunc(base.files.Gaps, isUnread) {
			continue
		}
		// If only the head can read the file, its resources would look new.
		hasResources := slices.ContainsFunc(head.files.Objects, func(o load.Object) bool { return o.Source.File == name })
		if hasResources || !c.repo.Unchanged(ctx, base.revision, head.revision, name) {
			continue
		}
		text := "" // the same on both sides, so that it is listed once
		for _, gaps := range [][]result.Gap{head.files.Gaps, base.files.Gaps} {
			if i := slices.IndexFunc(gaps, isUnread); i >= 0 {
				text = cmp.Or(text, gaps[i].Text+" (unchanged in this comparison)")
				gaps[i].Kind, gaps[i].All, gaps[i].Text = result.Unmodelled, false, text
			}
		}
	}
}
