package change

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/bytecause"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const (
	// maxGrowthSuspects bounds the search at ten halvings, each of which predicts one proxy.
	maxGrowthSuspects = 1 << 10
	// soleCausePercent is the share of the growth from which other causes are not worth mentioning.
	soleCausePercent = 90
)

// growthTrial measures how much of one proxy's growth disappears if some edits are reverted.
type growthTrial struct {
	base, head *snapshot.Snapshot
	inputs     []result.Input
	group      *result.DiffGroup
}

// searchGrowthCause looks for one edit that causes at least half of d.LargeGrowth. It tries the inferred cause first.
func searchGrowthCause(ctx context.Context, base, head *snapshot.Snapshot, d *result.Diff) error {
	growth := d.LargeGrowth
	if growth == nil {
		return nil
	}
	suspects := growthSuspects(d)
	if len(suspects) == 0 {
		return nil
	}
	trial := growthTrial{placeholder.Counted(base), placeholder.Counted(head), d.Inputs, bytecause.Workload(d, growth)}
	total := growth.Bytes.Delta()
	cause, saved, err := trial.search(ctx, suspects[:1], total)
	if err == nil && saved <= 0 {
		growth.Inputs = slices.DeleteFunc(growth.Inputs, func(id string) bool { return id == cause })
	}
	if err == nil && 2*saved < total && len(suspects) > 1 {
		cause, saved, err = trial.search(ctx, suspects[1:], total-saved)
	}
	if err != nil || 2*saved < total {
		return err
	}
	others := slices.DeleteFunc(growth.Inputs, func(id string) bool { return id == cause || 100*saved >= soleCausePercent*total })
	growth.Inputs = append([]string{cause}, others...)
	growth.Confirmed = true
	return nil
}

// growthSuspects lists the inferred causes first, and then the other edits that istiod reads.
func growthSuspects(d *result.Diff) []string {
	others := slices.DeleteFunc(slices.Clone(d.Inputs), func(in result.Input) bool {
		return effect.OnlyRelabels(&in) || slices.Contains(d.LargeGrowth.Inputs, in.ID)
	})
	suspects := slices.Concat(d.LargeGrowth.Inputs, inSearchOrder(others))
	return suspects[:min(len(suspects), maxGrowthSuspects)]
}

// search halves edits that together cause some bytes of growth, and follows the larger half. It returns one edit with its measured saving.
func (t *growthTrial) search(ctx context.Context, ids []string, bytes int64) (id string, saved int64, err error) {
	isMeasured := false
	for len(ids) > 1 {
		half := len(ids) / 2
		saved, err = t.saving(ctx, ids[:half]...)
		if err != nil {
			return "", 0, err
		}
		isMeasured = 2*saved >= bytes
		if isMeasured {
			ids = ids[:half]
			bytes = saved
		} else {
			ids = ids[half:]
			bytes -= saved
		}
	}
	if !isMeasured {
		saved, err = t.saving(ctx, ids[0])
	}
	return ids[0], saved, err
}

// saving returns 0 if the proxy does not exist without the edits.
func (t *growthTrial) saving(ctx context.Context, reverted ...string) (bytes int64, err error) {
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	g := t.group
	// Reverting an edit of the workload can restore its pod's previous name.
	pods := map[string]bool{g.Namespace + "/" + g.Proxies[0]: true, g.Namespace + "/" + g.Was: true}
	options := audit.Options{Select: audit.Selection{Cluster: g.Cluster, Namespace: g.Namespace, Pods: pods}, Brief: true, Sizes: true}
	predicted, err := audit.Run(mixAndRestart(t.head, t.base, t.inputs, reverted), options)
	if err != nil || len(predicted.Proxies) == 0 {
		return 0, err
	}
	return g.HeadBytes.Total - predicted.GroupByID(predicted.Proxies[0].Group).Bytes.Total, nil
}
