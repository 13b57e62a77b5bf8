package lint

import (
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// matcher reports whether a current finding is the same as a known one.
type matcher func(current, known *result.Finding) bool

// without removes the findings that another run of this program also reported.
func without(list []*finding, known []result.Finding) []*finding {
	return withoutMatches(list, known, sameDescription, (*result.Finding).Same)
}

// withoutBaseline removes the findings of a stored report, which another release may have worded differently.
func withoutBaseline(list []*finding, baseline []result.Finding) []*finding {
	baseline = withMaskedFingerprints(baseline, withDuplicates(list))
	unmatched := sets.New(withoutMatches(withDuplicates(list), baseline, identical, sameFingerprint, sameSubjects, (*result.Finding).Same)...)
	return slices.DeleteFunc(slices.Clone(list), func(f *finding) bool {
		isDuplicateKnown := f.duplicate != nil && !unmatched.Has(f.duplicate)
		return !unmatched.Has(f) || isDuplicateKnown || f.duplicatesStored(baseline)
	})
}

// identical chooses among several findings with one fingerprint. It also matches a stored finding without a fingerprint.
func identical(current, known *result.Finding) bool {
	return sameDescription(current, known) && (known.Fingerprint == "" || sameFingerprint(current, known))
}

func sameFingerprint(current, known *result.Finding) bool {
	return known.Fingerprint != "" && current.Fingerprint == known.Fingerprint && current.SameObject(known)
}

// withoutMatches applies the matchers in order. Each known finding removes at most one finding.
func withoutMatches(list []*finding, known []result.Finding, matchers ...matcher) []*finding {
	list, known = slices.Clone(list), slices.Clone(known)
	for _, same := range matchers {
		list = slices.DeleteFunc(list, func(f *finding) bool {
			i := slices.IndexFunc(known, func(k result.Finding) bool { return same(&f.Finding, &k) })
			if i >= 0 {
				copy(known[1:], known[:i]) // a match is usually near the start, so this moves fewer findings than slices.Delete
				known = known[1:]
			}
			return i >= 0
		})
	}
	return list
}

// sameDescription recognizes a finding whose list element moved, so that its field has another index.
func sameDescription(a, b *result.Finding) bool {
	return a.SameObject(b) && a.Message == b.Message && a.Cause == b.Cause
}

var (
	listIndex = regexp.MustCompile(`\[\d+\]`)
	// subjectName matches subsets, hosts, paths, labels, namespaced names and numbers.
	subjectName = regexp.MustCompile(`subset [\w-]+ of|[\w*-]*(?:[./=][\w*-]+)+|[\w-]*\d[\w-]*`)
)

// sameSubjects recognizes a finding that both moved and was reworded. Findings without a fingerprint identify the
// subject only in their text, so every name in that text must appear in the current finding.
func sameSubjects(current, known *result.Finding) bool {
	if known.Fingerprint != "" {
		return false
	}
	if !current.SameObject(known) || listIndex.ReplaceAllString(current.Field, "") != listIndex.ReplaceAllString(known.Field, "") {
		return false
	}
	have := subjectName.FindAllString(current.Message+" "+current.Cause, -1)
	want := subjectName.FindAllString(known.Message+" "+known.Cause, -1)
	return len(want) > 0 && !slices.ContainsFunc(want, func(name string) bool { return !slices.Contains(have, name) })
}
