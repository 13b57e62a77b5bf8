package lint

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// mergeDuplicates returns the findings without those of MA3008 whose missing import MA1001 reports with its worse effect.
// Annotations and baselines can name either rule, so the remaining finding keeps its duplicate.
func mergeDuplicates(findings []*finding) []*finding {
	type missingImport struct {
		sidecar result.Ref
		host    string
	}
	rejections := map[missingImport][]*finding{}
	for _, f := range findings {
		if f.Rule == providerClusterMissing.ID {
			key := missingImport{f.Object, f.providerHost}
			rejections[key] = append(rejections[key], f)
		}
	}
	return slices.DeleteFunc(slices.Clone(findings), func(f *finding) bool {
		if f.Rule != sidecarCutsUsedHost.ID {
			return false
		}
		same := rejections[missingImport{f.Object, f.providerHost}]
		for _, rejection := range same {
			rejection.duplicate = f
		}
		return len(same) > 0
	})
}

// withDuplicates undoes mergeDuplicates.
func withDuplicates(findings []*finding) []*finding {
	all := slices.Clone(findings)
	for _, f := range findings {
		if f.duplicate != nil && !slices.Contains(all[len(findings):], f.duplicate) {
			all = append(all, f.duplicate)
		}
	}
	return all
}
