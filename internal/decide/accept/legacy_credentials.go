package accept

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// listsSample also recognizes a request that an earlier release stored with its credentials, or with the private parts of its path.
func listsSample(stored []string, sample string) bool {
	return slices.Contains(stored, sample) || slices.ContainsFunc(stored, func(text string) bool {
		return credential.AsReported(text, sample) == sample
	})
}

// isSameAccess does the same for the allowed requests. Masks sort differently from their credentials, so it ignores their order.
func isSameAccess(stored, allowed string) bool {
	if stored == allowed || !credential.HasMask(allowed) {
		return stored == allowed
	}
	return len(stored) == len(allowed) && slices.Equal(sortedRules(credential.MaskLike(stored, allowed)), sortedRules(allowed))
}

var listPattern = regexp.MustCompile(`\[[^\[\]]*\]`)

func sortedRules(allowed string) []string {
	allowed = listPattern.ReplaceAllStringFunc(allowed, func(list string) string {
		return "[" + strings.Join(slices.Sorted(strings.SplitSeq(strings.Trim(list, "[]"), ",")), ",") + "]"
	})
	return slices.Sorted(strings.SplitSeq(allowed, " or "))
}
