package render

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
	"github.com/mesh-audit/mesh-audit/internal/shared/release"
)

// maxValuesTrials limits how often a comparison is repeated with other values files.
const maxValuesTrials = 10

// ValuesTrial selects values files for the charts that no release refers to.
type ValuesTrial struct {
	Files   []string            // of the changed charts
	byChart map[string][]string // later files take precedence
	sides   [2]*Summary         // of the base and the head, with default values
	digests map[string]string   // significantDigest by text, shared by all trials
}

// unusedValues are the values files of a chart that was rendered with its defaults.
type unusedValues struct {
	chart string // digest
	files fileDigests
	parts []Unanalyzed
	step  *step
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
	trials, digests := make([]ValuesTrial, count), map[string]string{}
	for i := range trials {
		trial := &trials[i]
		trial.byChart, trial.sides, trial.digests = map[string][]string{}, [2]*Summary{base, head}, digests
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

// Preview renders only the trial's charts, which costs a fraction of reading the repository again. It returns a digest
// of what can affect traffic in the base and in the head. It reports false if only the complete trial can show that.
// The digests also differ if one of the files with changed resources is outside those charts.
func (t ValuesTrial) Preview(ctx context.Context, changedFiles []string) (digests [2]string, ok bool) {
	outside := slices.Clone(changedFiles)
	for i, side := range t.sides {
		for _, chart := range slices.Sorted(maps.Keys(t.byChart)) {
			if len(t.byChart[chart]) == 0 || side.unusedValues[chart].step == nil {
				continue
			}
			digest := side.unusedValues[chart].step.previewValues(ctx, t.byChart[chart], t.digests)
			if digest == "" {
				return digests, false
			}
			digests[i] += digest
			outside = slices.DeleteFunc(outside, func(file string) bool { return strings.HasPrefix(file, chart+"/") })
		}
	}
	if len(outside) > 0 {
		digests[1] += "+"
	}
	return digests, true
}

// previewValues returns "" if the output with the files is incomplete, or depends on the rest of the repository.
func (s *step) previewValues(ctx context.Context, files []string, known map[string]string) string {
	request := s.installations[0].Request
	for _, name := range files {
		text := s.valuesTexts[name]
		if isEncrypted(string(text)) || bytes.Contains(text, []byte(".Files")) || request.Values.MergeText(result.Source{}, text) != nil {
			return ""
		}
	}
	if s.usesVariables(request.Values.Merged) {
		return ""
	}
	out, err := helm.Render(ctx, s.Pool, &request, result.Source{})
	if failure, _ := errors.AsType[*helm.TemplateError](err); err != nil && (failure == nil || !failure.Assumed) ||
		slices.ContainsFunc(out.Documents, isController) || slices.ContainsFunc(out.UnknownAPIs, func(api string) bool { return s.served[api] }) {
		return ""
	}
	parts := []any{request.Namespace, err == nil}
	for _, doc := range out.Documents {
		if known[string(doc.Text)] == "" {
			known[string(doc.Text)] = significantDigest(&doc)
		}
		parts = append(parts, known[string(doc.Text)])
	}
	for _, missing := range out.Missing {
		if r := (release.Release{Name: request.Name, Chart: missing.Name, Repository: missing.Repository}); !r.MayBeIstio() {
			missing.Values = effect.SignificantValues(missing.Values, false)
		}
		parts = append(parts, missing)
	}
	return source.Digest(parts...)
}

// significantDigest adds to source.Significant a workload's probes and commands, and the environment of its init containers.
func significantDigest(doc *source.Document) string {
	var workload struct{ Spec map[string]any }
	if slices.Contains(workloadKinds, doc.Kind) && doc.Decode(&workload) != nil {
		return source.Digest(doc.Text)
	}
	keepsEnvironment := bytes.Contains(doc.Text, []byte("initContainers"))
	return source.Digest(source.Significant(string(doc.Text)), effect.SignificantValues(workload.Spec, keepsEnvironment))
}

// withDefaults returns what was read of the run's revision before its ValuesTrial. It returns nil outside a trial.
func (r *run) withDefaults() *Summary {
	if r.Base == nil {
		return r.ValuesTrial.sides[0]
	}
	return r.ValuesTrial.sides[1]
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

// mergeTrialValues adds the values that a trial selects for the step's chart. It skips the files that this revision lacks.
func (s *step) mergeTrialValues(in *installation) {
	for _, name := range s.ValuesTrial.byChart[s.entry.name] {
		s.mergeValuesFile(in, source.Open(s.Tree, name).ConfinedOnlyInGit(), true)
	}
}

// recordUnusedValues adds what ValuesTrials needs to know about the step's chart.
func (s *step) recordUnusedValues(summary *Summary) {
	if s.valuesFiles == nil {
		return
	}
	now := unusedValues{source.Digest(s.installations[0].Chart), s.valuesFiles, s.unevaluated, s}
	summary.unusedValues[s.entry.name] = now
	if s.Base == nil {
		return
	}
	if before, ok := s.Base.unusedValues[s.entry.name]; ok && len(layerings(before, now)) > 0 {
		summary.awaitsTrials = slices.Concat(summary.awaitsTrials, before.parts, now.parts, []Unanalyzed{{Object: s.object}})
	}
}
