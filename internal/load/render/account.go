package render

import (
	"cmp"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/render/terraform"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// Change is two versions of one environment's manifests.
type Change struct {
	Base, Head *Summary
	Remotes    []*Summary // of the environment's other clusters; nil for a snapshot
	// Files differ between the two Trees. There are none unless Git revisions are compared.
	Files []string
	Trees [2]fs.FS
	// SeesRemovals is false if the head is only an overlay.
	SeesRemovals bool
	MayAffect    func(*Unanalyzed) bool
}

// Account classifies everything that a change edits, from what the readers used and what they could not evaluate:
//
//   - Input that feeds the environment's mesh resources, but was not fully evaluated, becomes a gap.
//   - A file that a reader used is analyzed.
//   - Any other file with mesh resources is outside the environment. Another environment might still analyze it.
//   - Everything else is ignored.
func Account(c *Change) (gaps []result.Gap, outside []string) {
	gaps = UnanalyzedGaps(c.Base.Unanalyzed, c.Head.Unanalyzed, c.SeesRemovals, c.MayAffect)
	variants := map[string][]string{}
	for _, part := range slices.Concat(changedParts(c.Base.Unanalyzed, c.Head.Unanalyzed)) {
		if file := part.Object.Source.File; part.Scope == affectsOtherEnvironment {
			variants[file] = append(variants[file], file+" ("+part.Subject+")")
		}
	}
	for _, name := range c.Files {
		before, after := source.Open(c.Trees[0], name), source.Open(c.Trees[1], name)
		isIncomplete := slices.ContainsFunc(gaps, func(g result.Gap) bool { return g.Blocking() && g.Object.Source.File == name })
		switch {
		case isIncomplete:
		case variants[name] != nil:
			outside = append(outside, variants[name]...)
		case c.Base.uses(before) || c.Head.uses(after) || c.feedsGenerator(name):
		case slices.ContainsFunc(c.Remotes, func(s *Summary) bool { return s != nil && s.uses(after) }):
		case (hasMeshResources(before) || hasMeshResources(after)) && significantFile(before) != significantFile(after):
			outside = append(outside, name)
		}
	}
	slices.Sort(outside)
	return gaps, slices.Compact(outside)
}

// uses reports whether a reader rendered a file, or recorded it as an unevaluated input.
func (s *Summary) uses(file source.Path) bool {
	isUsed := func(at source.Path) bool { return s.entries[at.Key()] || s.referenced[at.Key()]&(read|compared) != 0 }
	for dir := file.Dir(); file.Root().Contains(dir); dir = dir.Dir() {
		isChartFile := loadedFromChart.MatchString(file.From(dir))
		if isChartFile && isUsed(dir.Join("Chart.yaml")) {
			return true
		}
	}
	return isUsed(file)
}

var loadedFromChart = regexp.MustCompile(`^(templates/|charts/|crds/|files/|values\.yaml$)`)

// hasMeshResources also accepts the patches of a kustomization, and the values of a chart with routes or policies.
func hasMeshResources(file source.Path) bool {
	name := file.Base()
	isGenerator := isTemplateName(name) || slices.Contains(programExtensions, path.Ext(name)) || terraform.IsSource(name)
	if !isManifestName(name) && !isGenerator || name[0] == '.' || isTestPath(file) {
		return false
	}
	text, err := file.Read()
	switch {
	case err != nil: // the other revision has the file
		return false
	case DeclaresTraffic(text) || isHelmfile(file, false):
		return true
	case isGenerator:
		return false
	case helm.IsChart(file.Dir()):
		return strings.Contains(name, "values") && len(templatesMatching(file.Dir(), declaresServiceOrTraffic)) > 0
	}
	return !kustomize.File(file.Dir()).IsZero() || slices.ContainsFunc(source.Split(name, text), isMeshDocument)
}

// UnanalyzedGaps compares the unanalyzed parts of two revisions. A changed part blocks a check if mayAffect accepts it.
func UnanalyzedGaps(before, after []Unanalyzed, seesRemovals bool, mayAffect func(*Unanalyzed) bool) (gaps []result.Gap) {
	position := map[any]int{}
	// report returns the object whose digest includes the part.
	report := func(part Unanalyzed, fact, verb string) result.Ref {
		id := [4]string{part.Object.Kind, part.Object.Namespace, part.Object.Name}
		gap := result.Gap{Kind: result.Unmodelled, Object: part.Object, Text: part.Reason, Code: part.code, Facts: []string{fact}}
		switch {
		case part.Scope == affectsOtherEnvironment:
			return part.Object
		case part.Release != "":
			id = [4]string{part.Release}
		case part.Owner != "":
			id[3], part.Scope = part.Reason, AffectsProxies
		default:
			gap.Text = cmp.Or(part.Subject, "This input") + " was " + verb + ", but not analyzed. " + part.Reason
		}
		if part.awaitsTrials {
			gap.Code = awaitsTrialsCode
		}
		if part.Scope != NoticeOnly {
			gap.Blocks = result.BlocksRequests
		}
		switch at, listed := position[id]; {
		case listed && part.Release != "" && gap.Blocking():
			gaps[at].Blocks, gaps[at].Text = gap.Blocks, gap.Text
		case listed && part.code == unevaluatedCode: // another line of the same file
			return gaps[at].Object
		case listed:
		case part.Scope == AffectsNothing:
			gaps = append(gaps, result.Gap{Kind: result.Assumed, Object: part.Object, Counted: true, Text: part.Reason})
		case part.Scope == NoticeOnly || mayAffect(&part):
			position[id], gaps = len(gaps), append(gaps, gap)
		}
		return part.Object
	}
	added, removed := changedParts(before, after)
	versions, removals := map[result.Ref][]string{}, map[result.Ref][]string{}
	for _, part := range added {
		object := report(part, effect.InputEdited, "added or changed")
		versions[object] = append(versions[object], part.Digest)
	}
	for _, part := range removed {
		if seesRemovals && (part.Scope != AffectsNothing || part.Owner != "") {
			object := report(part, effect.InputRemoved, "removed or replaced")
			removals[object] = append(removals[object], "-"+part.Digest)
		}
	}
	effect.SetDigests(gaps, removals)
	effect.SetDigests(gaps, versions) // a new version takes precedence
	return gaps
}

// changedParts returns the unanalyzed parts that only one of two revisions has, unless their addition or removal is harmless.
func changedParts(before, after []Unanalyzed) (added, removed []Unanalyzed) {
	existed, matters := map[string]bool{}, map[string]bool{}
	for _, part := range before {
		existed[part.Owner] = true
	}
	for _, part := range after {
		matters[part.Owner] = matters[part.Owner] || existed[part.Owner] && part.Scope != AffectsNothing
	}
	identity := func(part Unanalyzed) [2]string { return [2]string{part.Owner, part.Digest} }
	isSilent := func(part Unanalyzed) bool { return part.Reason == "" || part.Owner != "" && !matters[part.Owner] }
	return slices.DeleteFunc(effect.Unmatched(after, before, identity), func(p Unanalyzed) bool { return p.OnlyExisting || isSilent(p) }),
		slices.DeleteFunc(effect.Unmatched(before, after, identity), func(p Unanalyzed) bool { return p.OnlyNew || isSilent(p) })
}
