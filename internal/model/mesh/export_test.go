package mesh

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// SetLeastPods makes so many pods worth a processor of their own, until undo is called.
func SetLeastPods(n int) (undo func()) {
	was := leastPods
	leastPods = n
	return func() { leastPods = was }
}

// AddPatchRelease adds the table rows of the next patch release, until the test ends.
func AddPatchRelease(t *testing.T) Version {
	oldRows, oldReleases, oldNewest, oldDefault := behaviours, NewestReleases, newest, snapshot.DefaultVersion
	t.Cleanup(func() {
		behaviours, NewestReleases, newest, snapshot.DefaultVersion = oldRows, oldReleases, oldNewest, oldDefault
	})
	newest.Patch++
	behaviours = append(slices.Clip(behaviours), behaviour{"NEXT", releases{newest}, func(*Behaviours) {}})
	NewestReleases = append(slices.Clone(NewestReleases[:len(NewestReleases)-1]), newest)
	snapshot.DefaultVersion = newest.String()
	return newest
}
