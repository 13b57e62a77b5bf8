package verdict

import (
	"slices"
	"strconv"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const istiodMemoryCode result.GapCode = "istiod-memory"

// istiodMemoryGaps reports each istiod whose memory limit the change sets or lowers to less than its estimated peak.
// It is no definite failure, because the estimate includes pages of the binary that the kernel can reclaim.
func istiodMemoryGaps(base, head *snapshot.Snapshot, predicted *result.Audit) (gaps []result.Gap) {
	if base == nil || head == nil {
		return nil
	}
	estimates := sync.OnceValue(func() []result.Istiod {
		return capacity.Estimate(capacity.Question{Snapshot: head, Audit: predicted}).Istiods
	})
	for cluster, snap := range head.Clusters() {
		for i := range snap.Istiods {
			key := snap.Istiods[i].Key()
			if !lowersMemoryLimit(snapshot.Find(base.In(cluster).Istiods, key), &snap.Istiods[i]) {
				continue
			}
			for _, e := range estimates() {
				overflows := slices.ContainsFunc(e.Cases, func(c result.Case) bool { return c.Verdict == result.WillNotFit })
				isEditedIstiod := !e.External && e.Ref.Cluster == cluster && inventory.KeyOf(e.Ref) == key
				if overflows && isEditedIstiod {
					gaps = append(gaps, istiodMemoryGap(&e))
				}
			}
		}
	}
	return gaps
}

// lowersMemoryLimit is false for a new istiod, whose earlier version is nil.
func lowersMemoryLimit(before, after *snapshot.Istiod) bool {
	if before == nil {
		return false
	}
	old, limit := before.Resources.Limits.Memory().Value(), after.Resources.Limits.Memory().Value()
	return limit > 0 && (old == 0 || limit < old)
}

func istiodMemoryGap(e *result.Istiod) result.Gap {
	const mebibyte = 1 << 20
	enough := effect.Wording(strconv.FormatInt(e.Enough.Limit/mebibyte, 10))
	return effect.Bind(effect.Unknown(istiodMemoryCode, e.Ref,
		effect.Problem("istiod might run out of memory with its new limit of %d MiB.", e.Settings.Memory.Value/mebibyte).
			Next("Set istiod's memory request and limit to %sMi. If you have measured a lower peak, accept the change.", enough)))
}
