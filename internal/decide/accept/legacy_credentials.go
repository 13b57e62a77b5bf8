package accept

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// listsSample also recognizes a request that an earlier release stored with its credentials, or with the private parts of its path.
func listsSample(stored []string, sample string) bool {
	return slices.Contains(stored, sample) || slices.ContainsFunc(stored, func(text string) bool {
		return credential.AsReported(text, sample) == sample
	})
}

// listsRoute does the same for the matches of routes.
func listsRoute(matches []string, stored string) bool {
	return slices.ContainsFunc(matches, func(match string) bool { return credential.AreAlike(stored, match) })
}

// isSameAccess does the same for the allowed requests. Masks sort differently from their credentials, so it ignores their order.
func isSameAccess(stored, allowed string) bool {
	if stored == allowed || len(stored) != len(allowed) {
		return stored == allowed
	}
	return slices.Equal(sortedRules(credential.MaskLike(stored, allowed)), sortedRules(credential.MaskLike(allowed, stored)))
}

// ComparesEdits reports whether a file applies only if the digests of its edits match.
func (f *File) ComparesEdits() bool { return f.needsEdit && len(f.Edits) > 0 }

// UpgradeMasks translates the digests of edits. earlier is the comparison current, with the masks of an earlier release.
func UpgradeMasks(files []*File, earlier, current *result.Diff) (upgraded []*File) {
	edits := map[string]Edit{}
	for _, e := range editsByID(current) {
		edits[e.Name] = e
	}
	translated := map[[2]string]string{}
	for _, e := range editsByID(earlier) {
		if now := edits[e.Name].Digests; len(now) == len(e.Digests) {
			for i, digest := range e.Digests {
				translated[[2]string{e.Name, digest}] = now[i]
			}
		}
	}
	for _, f := range files {
		copied := *f
		copied.Edits = slices.Clone(f.Edits)
		for _, e := range f.Edits {
			digests := slices.Clone(e.Digests)
			for i, digest := range digests {
				digests[i] = cmp.Or(translated[[2]string{e.Name, digest}], digest)
			}
			if !slices.Equal(digests, e.Digests) {
				copied.Edits = append(copied.Edits, Edit{Name: e.Name, Digests: digests})
			}
		}
		upgraded = append(upgraded, &copied)
	}
	return upgraded
}

var listPattern = regexp.MustCompile(`\[[^\[\]]*\]`)

func sortedRules(allowed string) []string {
	allowed = listPattern.ReplaceAllStringFunc(allowed, func(list string) string {
		return "[" + strings.Join(slices.Sorted(strings.SplitSeq(strings.Trim(list, "[]"), ",")), ",") + "]"
	})
	return slices.Sorted(strings.SplitSeq(allowed, " or "))
}
