package verdict

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/diff"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// withCurrentMasks keeps acceptance files in effect whose digests cover the masks of an earlier release. A mesh can be nil.
func withCurrentMasks(files []*accept.File, base, head *snapshot.Snapshot) ([]*accept.File, error) {
	if base == nil || head == nil || !slices.ContainsFunc(files, (*accept.File).ComparesEdits) {
		return files, nil
	}
	for format := snapshot.MaskedFormat; format < snapshot.CurrentMasksFormat; format++ {
		earlierHead, values := head.MaskedAs(format)
		if !values.With(head.AllCredentials()).HasValues() {
			continue
		}
		earlierBase, _ := base.MaskedAs(format)
		earlier, err := compareResources(earlierBase, earlierHead)
		if err != nil {
			return nil, err
		}
		current, err := compareResources(base, head)
		if err != nil {
			return nil, err
		}
		files = accept.UpgradeMasks(files, earlier, current)
	}
	return files, nil
}

// compareResources predicts no proxy.
func compareResources(base, head *snapshot.Snapshot) (*result.Diff, error) {
	options := audit.Options{Select: audit.Selection{Pods: map[string]bool{}}, Details: true}
	before, err := audit.Compute(base, options)
	if err != nil {
		return nil, err
	}
	after, err := audit.Compute(head, options)
	if err != nil {
		return nil, err
	}
	return diff.Compare(before.Audit, after.Audit, diff.Options{}), nil
}
