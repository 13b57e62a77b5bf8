package report

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// ruleOfHeadlessListeners has a finding for each Service and revision, because the figures of the revisions differ.
const ruleOfHeadlessListeners = "MA4001"

// mergeRevisions returns one such finding for each Service, with the figures of the revision that has the most proxies.
func mergeRevisions(findings []result.Finding) []result.Finding {
	keyOf := func(f result.Finding) any {
		if f.Rule == ruleOfHeadlessListeners {
			return f.Object
		}
		return &f
	}
	return mapped(groupBy(findings, keyOf), func(alike []result.Finding) result.Finding {
		slices.SortStableFunc(alike, func(x, y result.Finding) int { return y.Proxies - x.Proxies })
		merged := alike[0]
		for _, other := range alike[1:] {
			examples := distinct(slices.Concat(merged.Examples, other.Examples))
			merged.Examples = examples[:min(len(examples), namedClients)]
			merged.More = merged.More || other.More || len(examples) > namedClients
			merged.Proxies += other.Proxies
		}
		return merged
	})
}
