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
	c.warnings = slices.Concat(c.warnings, change.Warnings(), unappliedFlags(head.Snapshot))
	c.revisions = change.Compare()
	if gaps := c.revisions.Gaps; len(gaps) > 0 {
		head.Snapshot = new(*head.Snapshot)
		head.Snapshot.Gaps = slices.Concat(head.Snapshot.Gaps, gaps)
	}
}

// restartPods makes the head show each pod after its restart, if the change alters the proxy that it then gets.
func restartPods(base, head *Mesh) {
	if base.Snapshot != nil {
		head.Snapshot = overlay.Moved(base.Snapshot, head.Snapshot)
	}
}
