package accept

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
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

// matchesLegacy matches an entry of an earlier release, which identified a gap by its message and the digest of its resource.
// If the gap had no resource or file, the message was the name.
func (u *unanalyzed) matchesLegacy(entry Name) bool {
	switch object := u.gap.Object; {
	case !allows(entry.Digest, u.resourceDigest):
		return false
	case object.Name == "" && object.Source.File == "":
		return describes(entry.Text, &u.gap)
	case !slices.Contains(u.names, entry.Text):
		return false
	case entry.Message == "": // the digest of the resource does not include a part that has its own
		return u.gap.Digest == "" || u.gap.Kind == result.Unread
	}
	return describes(entry.Message, &u.gap)
}

var (
	storedInputEdit  = regexp.MustCompile(`was added or changed, but| changed, but (its|some templates|mesh-audit cannot predict)`)
	storedUnreadKind = regexp.MustCompile(`^cannot (?:list|get) ([a-z]+)\S*: `)
)

// describes reports whether a stored message has the cause and the facts of a gap. It never reads the gap's current text.
func describes(message string, gap *result.Gap) bool {
	switch code := storedCode(message); {
	case slices.Contains(gap.Facts, effect.InputEdited):
		return code == "" && storedInputEdit.MatchString(message)
	case slices.Contains(gap.Facts, effect.InputRemoved):
		return code == ""
	case code != "":
		return code == gap.Code && !slices.ContainsFunc(gap.Facts, func(fact string) bool { return !mentions(message, fact) })
	}
	resource := storedUnreadKind.FindStringSubmatch(message)
	kind, _, _ := strings.Cut(strings.ToLower(gap.Object.Kind), ".")
	plurals := []string{kind, kind + "s", kind + "es", strings.TrimSuffix(kind, "y") + "ies"}
	return gap.Kind == result.Unread && resource != nil && slices.Contains(plurals, resource[1])
}

// storedCode returns the code for a stored message, or "". The first phrase decides, because a message can quote another.
func storedCode(message string) (found result.GapCode) {
	first := len(message)
	for code, phrase := range storedPhrases {
		if at := strings.Index(message, phrase); at >= 0 && at < first {
			first, found = at, code
		}
	}
	return found
}

// withStoredCode completes a gap from a snapshot or report of an earlier release. Only those lack both a code and facts.
func withStoredCode(gap result.Gap) result.Gap {
	if gap.Code == "" && gap.Facts == nil && gap.Kind != result.Unread {
		gap.Code = storedCode(gap.Text)
	}
	return gap
}

// storedWord matches a name, host or number.
var storedWord = regexp.MustCompile(`[\w*-]+(\.[\w*-]+)*`)

// mentions reports whether a message contains a fact, and not only as part of a longer word.
func mentions(message, fact string) bool {
	words := func(text string) string {
		return " " + strings.Join(append(storedWord.FindAllString(text, -1), ""), " ")
	}
	return strings.Contains(words(message), words(fact))
}
