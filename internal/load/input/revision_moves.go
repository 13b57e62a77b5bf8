package input

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
)

// retainRevisions adds the istiod revisions that the manifests of the head omit, although they stay installed.
func retainRevisions(base, head *Mesh) {
	if base.Snapshot != nil && head.Snapshot != nil {
		head.Snapshot = overlay.WithRetainedRevisions(base.Snapshot, head.Snapshot)
	}
}

// checkRevisions reports the moves to another istiod revision that cannot be predicted, and the removals that cannot pass.
func (c *comparison) checkRevisions(base, head *Mesh) {
	if base.Snapshot == nil {
		return
	}
	assumesLabel := func(namespace string) bool { return base.origin != nil && !base.origin.labels[namespace] }
	change := revisions.Change{Base: base.Snapshot, Head: head.Snapshot, AssumesLabel: assumesLabel}
	c.found.Warnings = slices.Concat(c.found.Warnings, change.Warnings(), unappliedFlags(head.Snapshot))
	c.revisions = change.Compare()
	if gaps := c.revisions.Gaps; len(gaps) > 0 {
		head.Snapshot = new(*head.Snapshot)
		head.Snapshot.Gaps = slices.Concat(head.Snapshot.Gaps, gaps)
	}
}

// restartPods makes both sides show each pod after its restart, if the change alters the proxy that it then gets.
func restartPods(base, head *Mesh) {
	running := base.Snapshot
	if running == nil {
		return
	}
	base.Snapshot, head.Snapshot = overlay.MovedPair(running, head.Snapshot)
	if base.Snapshot != running {
		base.Running = running
	}
}
