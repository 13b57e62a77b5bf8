package accept

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// Upgrade returns copies of the files in which each entry for a gap of an earlier release names the gaps that replace it.
func Upgrade(files []*File, replacements []effect.Replacement, paths Paths) (upgraded []*File) {
	for _, f := range files {
		copied := *f
		copied.Unanalyzed = nil
		for _, stored := range f.Unanalyzed {
			copied.Unanalyzed = append(copied.Unanalyzed, upgradeEntry(stored, replacements, paths)...)
		}
		upgraded = append(upgraded, &copied)
	}
	return upgraded
}

func upgradeEntry(stored Name, replacements []effect.Replacement, paths Paths) (entries []Name) {
	for _, r := range replacements {
		old := unanalyzedOf(&result.Diff{Gaps: []result.Gap{r.Old}}, paths)
		if stored.Message == "" || len(old) == 0 || !old[0].matches(stored) { // earlier releases always wrote a message
			continue
		}
		for _, u := range unanalyzedOf(&result.Diff{Gaps: r.New}, paths) {
			current := u.entry()
			current.Line = stored.Line
			entries = append(entries, current)
		}
	}
	if len(entries) == 0 {
		return []Name{stored}
	}
	return entries
}

// retiredAdvice starts the final sentences of the messages that earlier releases stored, and that have since been reworded.
var retiredAdvice = []string{
	" The file appears to generate routes or policies.",
	" Render the file, and pass the output with -f.",
	" To check it, render the release with its real values",
	" Check that clients can reach the load balancer,",
	" If the manifests are generated, generate them",
}

// isSameMessage ignores retired advice, and sentences that a later release appended.
func isSameMessage(stored, current string) bool {
	for _, advice := range retiredAdvice {
		stored, _, _ = strings.Cut(stored, advice)
	}
	return stored == current || strings.HasSuffix(stored, ".") && strings.HasPrefix(current, stored+" ")
}

// hasName accounts for a gap without an object, whose name is its message.
func (u *unanalyzed) hasName(stored string) bool {
	return slices.Contains(u.names, stored) || u.gap.Object.IsZero() && isSameMessage(stored, u.names[0])
}
