package input

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

// markSuppliedByCluster marks the unchanged documents that two overlays on a whole cluster skip. Both sides keep what the cluster has
// in their place, so nothing is missing. That does not apply to the unreadable documents of the cluster's own dump.
func (c *comparison) markSuppliedByCluster(on, base, head *Mesh) {
	if c.Prune != nil || !on.Snapshot.Whole() { // --prune deletes the resources that the files seem to lack
		return
	}
	inCluster := countSkipped(slices.Concat(on.Diagnostics, on.Templates))
	before := countSkipped(skippedIn(c.baseRead.files))
	after := countSkipped(skippedIn(c.headRead.files))
	for _, list := range [][]result.Diagnostic{base.Diagnostics, base.Templates, head.Diagnostics, head.Templates} {
		for i := range list {
			text := list[i].Document
			isUnchanged := before[text] > 0 && before[text] == after[text]
			list[i].SuppliedByCluster = isUnchanged && inCluster[text] == 0
		}
	}
}

func skippedIn(files *load.Result) []result.Diagnostic {
	return slices.Concat(files.Diagnostics, files.Templates())
}

// countSkipped counts the diagnostics of each skipped document, by its text.
func countSkipped(diagnostics []result.Diagnostic) map[string]int {
	counts := map[string]int{}
	for i := range diagnostics {
		if text := diagnostics[i].Document; text != "" {
			counts[text]++
		}
	}
	return counts
}
