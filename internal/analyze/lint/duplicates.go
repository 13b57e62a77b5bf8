package lint

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// mergeDuplicates returns the findings without those of MA3008 whose missing import MA1001 reports with its worse effect.
// A baseline can name either rule, so the remaining finding keeps its duplicate. An annotation for MA3008 does not
// suppress it, because that annotation names no host and might be meant for a harmless one.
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

// duplicatesStored reports whether a baseline has the finding of MA1001 for the import that f reports as MA3008.
// If MA1001 is not selected, f is not merged into that finding.
func (f *finding) duplicatesStored(baseline []result.Finding) bool {
	if f.Rule != sidecarCutsUsedHost.ID || f.providerHost == "" {
		return false
	}
	rejection := result.Finding{Rule: providerClusterMissing.ID, Object: f.Object}
	addsHost := func(fix result.Fix) bool {
		return slices.ContainsFunc(f.edits, func(edit result.Fix) bool { return edit.YAML == fix.YAML })
	}
	return slices.ContainsFunc(baseline, func(known result.Finding) bool {
		return rejection.SameObject(&known) && slices.ContainsFunc(known.Fix, addsHost)
	})
}
