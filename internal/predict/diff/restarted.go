package diff

import (
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// restartedWorkloads returns the workloads for which the head replaces running pods, or starts pods with pending settings.
// The names of a DaemonSet's or StatefulSet's pods do not show such an edit.
func (c *comparer) restartedWorkloads(differences []*difference) map[object]bool {
	isRestarted := map[object]bool{}
	for _, s := range []*side{c.head, c.base} {
		for i := range s.Gaps {
			if gap := &s.Gaps[i]; gap.Code == effect.PendingSettingsCode {
				isRestarted[objectOf(gap.Object)] = s == c.head
			}
		}
	}
	for _, d := range differences {
		if d.removesRunningPod() {
			isRestarted[objectOf(d.was.Owner)] = true
		}
	}
	return isRestarted
}

func (d *difference) removesRunningPod() bool {
	return d.is == nil && d.was.Kind == "Pod" && !d.was.Assumed
}

// recreatorOf returns the StatefulSet that creates a removed pod again under the same name, or the zero value.
func (c *comparer) recreatorOf(d *difference) object {
	if !d.removesRunningPod() {
		return object{}
	}
	if replacement := c.head.object(objectOf(d.was.Ref)); replacement != nil {
		return objectOf(replacement.Manifest)
	}
	return object{}
}
