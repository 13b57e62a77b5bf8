package render

import (
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/render/source"
)

// maxValuesTrials limits how often a comparison is repeated with other values files.
const maxValuesTrials = 10

// ValuesTrial selects values files for the charts that no release refers to. It is indexed by chart. Later files take precedence.
type ValuesTrial map[string][]string

// Files returns the names of the trial's values files.
func (t ValuesTrial) Files() (names []string) {
	for _, chart := range slices.Sorted(maps.Keys(t)) {
		names = append(names, t[chart]...)
	}
	return names
}

// unusedValues are the values files of a chart that was rendered with its defaults.
type unusedValues struct {
	chart string // digest
	files fileDigests
}

// ValuesTrials returns the ways in which the changed charts and values files might be deployed. It returns nil if there are too many.
func ValuesTrials(base, head *Summary) []ValuesTrial {
	byChart, count := map[string][][]string{}, 0
	for chart, after := range head.unusedValues {
		if before, ok := base.unusedValues[chart]; ok {
			if layerings := layerings(before, after); len(layerings) > 0 {
				byChart[chart], count = layerings, max(count, len(layerings))
			}
		}
	}
	if count > maxValuesTrials {
		return nil
	}
	trials := make([]ValuesTrial, count)
	for i := range trials {
		trials[i] = ValuesTrial{}
		for chart, layerings := range byChart {
			trials[i][chart] = layerings[i%len(layerings)]
		}
	}
	return trials
}

// layerings lists the combinations of files to try. Nothing shows whether the files are alternatives, such as one for each environment,
// or layers of one release. An edited file is therefore tried alone, above the other files and below them.
func layerings(before, after unusedValues) (out [][]string) {
	add := func(files ...string) {
		if len(files) > 0 && !slices.ContainsFunc(out, func(known []string) bool { return slices.Equal(known, files) }) {
			out = append(out, files)
		}
	}
	kept := slices.DeleteFunc(slices.Sorted(maps.Keys(after.files)), func(name string) bool { return before.files[name] == "" })
	if before.chart != after.chart {
		if len(kept) < len(after.files) { // a renamed file cannot be tried in both revisions
			return nil
		}
		for _, name := range kept {
			add(name)
		}
		add(kept...)
	}
	edited := slices.DeleteFunc(slices.Clone(kept), func(name string) bool { return before.files[name] == after.files[name] })
	for _, name := range slices.Concat(edited, before.files.missingFrom(after.files)) {
		others := slices.DeleteFunc(slices.Clone(kept), func(other string) bool { return other == name })
		add(name)
		add(slices.Concat(others, []string{name})...)
		add(slices.Concat([]string{name}, others)...)
	}
	return out
}

// AwaitsValuesTrials reports whether a gap is about a chart, values file or disabled template whose effect ValuesTrials shows.
func (s *Summary) AwaitsValuesTrials(g result.Gap) bool {
	return g.Object.Cluster == "" && s.awaitsTrials[g.Object.Name] && g.Blocks == result.BlocksRequests &&
		(g.Object.Kind == "Chart" || strings.Contains(g.Text, declareRelease))
}

// mergeTrialValues reports whether a trial selects the values of the step's chart. It skips the files that this revision lacks.
func (s *step) mergeTrialValues(in *installation) bool {
	files := s.ValuesTrial[s.entry.name]
	for _, name := range files {
		s.mergeValuesFile(in, source.Open(s.Tree, name).ConfinedOnlyInGit(), true)
	}
	return len(files) > 0
}

// recordUnusedValues adds what ValuesTrials needs to know about the step's chart.
func (s *step) recordUnusedValues(summary *Summary) {
	if s.valuesFiles == nil {
		return
	}
	now := unusedValues{source.Digest(s.installations[0].Chart), s.valuesFiles}
	summary.unusedValues[s.entry.name] = now
	if s.Base == nil {
		return
	}
	if before, ok := s.Base.unusedValues[s.entry.name]; ok && len(layerings(before, now)) > 0 {
		summary.awaitsTrials[s.object.Name] = true
		for _, gap := range s.gaps {
			summary.awaitsTrials[gap.Object.Name] = true
		}
	}
}
