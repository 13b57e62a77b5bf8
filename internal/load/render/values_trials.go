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
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// maxValuesTrials limits how often a comparison is repeated with other values files.
const maxValuesTrials = 10

// valuesTrial selects values files for the charts that no release refers to.
type valuesTrial struct {
	byChart map[string][]string // later files take precedence
	changed []*step             // both versions of the charts that need the trial
	sides   [2]*Summary         // of the base and the head, with default values
	digests map[string]string   // significantDigest by text, shared by all trials
	// isNewEnvironment reports that nothing ran with the files, so the base has no version of the charts.
	isNewEnvironment bool
}

// newValuesTrial renders a chart with a new file that extends no other. Beside other values files, it is for a new environment.
// The first values file might instead replace the defaults of a running release.
func (c *Change) newValuesTrial(chart, file string) *Trial {
	before := c.Base.unusedValues[chart]
	if before == nil {
		return nil
	}
	return &Trial{Assumes: WithValues, Files: []string{file}, valuesTrial: valuesTrial{
		byChart: map[string][]string{chart: {file}}, sides: [2]*Summary{c.Base, c.Head}, isNewEnvironment: len(before.valuesFiles) > 0,
	}}
}

// IsNewEnvironment reports whether the base of the trial lacks its charts.
func (t valuesTrial) IsNewEnvironment() bool { return t.isNewEnvironment }

// valuesTrials returns the ways in which the changed charts and values files might be deployed. It returns nil if there are too many.
func valuesTrials(base, head *Summary) (trials []Trial) {
	shared := valuesTrial{sides: [2]*Summary{base, head}, digests: map[string]string{}}
	byChart, count := map[string][][]string{}, 0
	for chart, after := range head.unusedValues {
		if before, ok := base.unusedValues[chart]; ok {
			if layerings := layerings(before, after); len(layerings) > 0 {
				byChart[chart], count, shared.changed = layerings, max(count, len(layerings)), append(shared.changed, before, after)
			}
		}
	}
	if count > maxValuesTrials {
		return nil
	}
	for i := range count {
		trial := Trial{Assumes: WithValues, valuesTrial: shared}
		trial.byChart = map[string][]string{}
		for _, chart := range slices.Sorted(maps.Keys(byChart)) {
			files := byChart[chart][i%len(byChart[chart])]
			trial.byChart[chart], trial.Files = files, append(trial.Files, files...)
		}
		for chart, s := range head.unusedValues {
			if byChart[chart] == nil {
				trial.byChart[chart] = s.valuesFiles.namedLike(trial.Files)
			}
		}
		trials = append(trials, trial)
	}
	return trials
}

// Preview renders only the trial's charts, which costs a fraction of reading the repository again. It returns a digest
// of what can affect traffic in the base and in the head. It reports false if only the complete trial can show that.
// The digests also differ if a changed resource is outside those charts. Preview is not safe for concurrent use.
func (t valuesTrial) Preview(ctx context.Context, changed []result.Input) (digests [2]string, ok bool) {
	if t.byChart == nil || edits.NoShortcuts {
		return digests, false
	}
	outside := slices.Clone(changed)
	for i, side := range t.sides {
		for _, chart := range slices.Sorted(maps.Keys(t.byChart)) {
			if t.byChart[chart] == nil || side.unusedValues[chart] == nil {
				continue
			}
			digest := side.unusedValues[chart].previewValues(ctx, t.byChart[chart], t.digests)
			if digest == "" {
				return digests, false
			}
			digests[i] += digest
			outside = slices.DeleteFunc(outside, func(in result.Input) bool { return strings.HasPrefix(in.Ref().Source.File, chart+"/") })
		}
	}
	if len(outside) > 0 {
		digests[1] += "+"
	}
	return digests, true
}

// PreviewDefaults is Preview for the same charts without the values files.
func (t valuesTrial) PreviewDefaults(ctx context.Context, changed []result.Input) (digests [2]string, ok bool) {
	t.byChart = maps.Clone(t.byChart)
	for chart, files := range t.byChart {
		t.byChart[chart] = files[:0]
	}
	return t.Preview(ctx, changed)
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

// significantDigest adds to source.Significant the addresses, a workload's probes and commands,
// and the environment of its init containers.
func significantDigest(doc *source.Document) string {
	var workload struct{ Spec map[string]any }
	if slices.Contains(workloadKinds, doc.Kind) && doc.Decode(&workload) != nil {
		return source.Digest(doc.Text)
	}
	keepsEnvironment := bytes.Contains(doc.Text, []byte("initContainers"))
	return source.Digest(source.Significant(string(doc.Text)), effect.SignificantValues(workload.Spec, keepsEnvironment), addressesOf(doc))
}

// withDefaults returns what was read of the run's revision before a trial WithValues. Otherwise, it returns nil.
func (r *run) withDefaults() *Summary {
	if r.Base == nil {
		return r.Trial.sides[0]
	}
	return r.Trial.sides[1]
}

// namedLike returns the files with the same base names as others, which suggests that they are for the same environment.
func (d fileDigests) namedLike(others []string) (files []string) {
	for _, other := range others {
		for _, name := range slices.Sorted(maps.Keys(d)) {
			if path.Base(name) == path.Base(other) && !slices.Contains(files, name) {
				files = append(files, name)
			}
		}
	}
	return files
}

// layerings lists the combinations of files to try. Nothing shows whether the files are alternatives, such as one for each environment,
// or layers of one release. An edited file is therefore tried alone, above the other files and below them.
func layerings(base, head *step) (out [][]string) {
	before, after := base.valuesFiles, head.valuesFiles
	add := func(files ...string) {
		if len(files) > 0 && !slices.ContainsFunc(out, func(known []string) bool { return slices.Equal(known, files) }) {
			out = append(out, files)
		}
	}
	kept := slices.DeleteFunc(slices.Sorted(maps.Keys(after)), func(name string) bool { return before[name] == "" })
	if len(kept) < len(after) && len(kept) < len(before) { // a renamed file cannot be tried in both revisions
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		for i := 0; before[name] == "" && i < len(kept); i++ { // a new layer
			add(kept[i], name)
		}
	}
	if source.Digest(base.installations[0].Chart) != source.Digest(head.installations[0].Chart) {
		for _, name := range kept {
			add(name)
		}
		add(kept...)
	}
	edited := slices.DeleteFunc(slices.Clone(kept), func(name string) bool { return before[name] == after[name] })
	for _, name := range slices.Concat(edited, before.missingFrom(after)) {
		others := slices.DeleteFunc(slices.Clone(kept), func(other string) bool { return other == name })
		add(name)
		add(slices.Concat(others, []string{name})...)
		add(slices.Concat([]string{name}, others)...)
	}
	return out
}

// awaitsTrialsCode marks the gap of an Unanalyzed part with awaitsTrials, or of a template that the trials can render.
const awaitsTrialsCode result.GapCode = "unknown-values"

// Resolves reports whether the trials WithValues, taken together, show the effect of the edit behind a gap.
func (t valuesTrial) Resolves(g result.Gap) bool {
	isObject := func(ref result.Ref) bool { return ref.Kind == g.Object.Kind && ref.Name == g.Object.Name }
	isPart := func(part Unanalyzed) bool {
		return part.awaitsTrials && isObject(part.Object) && g.Code == awaitsTrialsCode
	}
	isOfChart := func(s *step) bool {
		isTemplate := g.Code == awaitsTrialsCode && strings.HasPrefix(g.Object.Name, s.entry.path.Join("templates").String()+"/")
		return isObject(s.object) || isTemplate || slices.ContainsFunc(s.unevaluated, isPart)
	}
	return g.Object.Cluster == "" && g.Blocks == result.BlocksRequests && slices.ContainsFunc(t.changed, isOfChart)
}
