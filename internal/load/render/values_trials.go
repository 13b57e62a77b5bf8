package render

import (
	"maps"
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// maxValuesTrials limits how often a comparison is repeated with other values files.
const maxValuesTrials = 10

// ValuesTrial selects values files for the charts that no release refers to.
type ValuesTrial struct {
	Files   []string            // of the changed charts
	byChart map[string][]string // later files take precedence
}

// unusedValues are the values files of a chart that was rendered with its defaults.
type unusedValues struct {
	chart string // digest
	files fileDigests
	parts []Unanalyzed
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
		trial := &trials[i]
		trial.byChart = map[string][]string{}
		for _, chart := range slices.Sorted(maps.Keys(byChart)) {
			files := byChart[chart][i%len(byChart[chart])]
			trial.byChart[chart], trial.Files = files, append(trial.Files, files...)
		}
		for chart, unused := range head.unusedValues {
			if byChart[chart] == nil {
				trial.byChart[chart] = unused.namedLike(trial.Files)
			}
		}
	}
	return trials
}

// namedLike returns the files with the same base names as others, which suggests that they are for the same environment.
func (u unusedValues) namedLike(others []string) (files []string) {
	for _, other := range others {
		for _, name := range slices.Sorted(maps.Keys(u.files)) {
			if path.Base(name) == path.Base(other) && !slices.Contains(files, name) {
				files = append(files, name)
			}
		}
	}
	return files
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
	if len(kept) < len(after.files) && len(kept) < len(before.files) { // a renamed file cannot be tried in both revisions
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(after.files)) {
		for i := 0; before.files[name] == "" && i < len(kept); i++ { // a new layer
			add(kept[i], name)
		}
	}
	if before.chart != after.chart {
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

// AwaitsValuesTrials reports whether ValuesTrials shows the effect of the edit behind a gap.
func (s *Summary) AwaitsValuesTrials(g result.Gap) bool {
	return g.Object.Cluster == "" && g.Blocks == result.BlocksRequests && slices.ContainsFunc(s.awaitsTrials, func(own Unanalyzed) bool {
		return own.Object.Kind == g.Object.Kind && own.Object.Name == g.Object.Name &&
			(own.Object.Kind == "Chart" || own.awaitsTrials && own.Reason == g.Text)
	})
}

// mergeTrialValues reports whether a trial selects the values of the step's chart. It skips the files that this revision lacks.
func (s *step) mergeTrialValues(in *installation) bool {
	files := s.ValuesTrial.byChart[s.entry.name]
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
	now := unusedValues{source.Digest(s.installations[0].Chart), s.valuesFiles, s.unevaluated}
	summary.unusedValues[s.entry.name] = now
	if s.Base == nil {
		return
	}
	if before, ok := s.Base.unusedValues[s.entry.name]; ok && len(layerings(before, now)) > 0 {
		summary.awaitsTrials = slices.Concat(summary.awaitsTrials, before.parts, now.parts, []Unanalyzed{{Object: s.object}})
	}
}
