package render

import (
	"bytes"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/release"
	"github.com/mesh-audit/mesh-audit/internal/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/render/source"
)

// unevaluatedInput affects a real deployment but not the rendered result, so a comparison cannot see its effect.
// The value is the message for a change.
type unevaluatedInput string

const (
	sourceRevision unevaluatedInput = "The GitOps source repository or revision changed, " +
		"but mesh-audit does not fetch the new repository or revision. Both the old and the new manifests were read from the local repository."
	destinationCluster unevaluatedInput = "The cluster that this resource deploys to has changed. " +
		"Use --destination to compare the resources of one cluster."
	unavailableValues unevaluatedInput = "The change modifies Helm values that are encrypted or missing from the input, " +
		"so its effect cannot be analyzed."
	unappliedValues unevaluatedInput = "A values file changed, but the chart was rendered with its defaults. Use --values, " +
		"or add the chart to the \"releases\" list in .mesh-audit.yaml."
)

type unevaluatedDigests map[unevaluatedInput]string

func (s *step) dependsOn(input unevaluatedInput, values ...any) {
	if s.unevaluated == nil {
		s.unevaluated = unevaluatedDigests{}
	}
	s.unevaluated[input] = source.Digest(s.unevaluated[input], values)
}

// dependsOnRevision treats the usual names of the default branch as equal.
func (s *step) dependsOnRevision(url, revision string) {
	if isDefaultBranch(revision) {
		revision = ""
	}
	s.dependsOn(sourceRevision, normalizeGitURL(url), revision)
}

func isDefaultBranch(revision string) bool {
	return slices.Contains([]string{"", "HEAD", "main", "master"}, revision)
}

// dependsOnValuesFiles records the files that look like values for the step's chart: they share a top-level key with its defaults.
func (s *step) dependsOnValuesFiles() {
	chart := s.entry.path
	var defaults helm.Values
	_ = defaults.MergeFile(chart.Join("values.yaml")) // a chart does not need defaults
	consider := func(file source.Path) {
		var values helm.Values
		if !isManifestName(file.Base()) || values.MergeFile(file) != nil || values.Merged["apiVersion"] != nil {
			return
		}
		delete(values.Merged, "image") // changes with every build and does not affect routing
		isDefault := func(key string) bool {
			_, ok := defaults.Merged[key]
			return ok && key != "name" && key != "env" && key != "version"
		}
		if slices.ContainsFunc(slices.Collect(maps.Keys(values.Merged)), isDefault) ||
			len(values.Merged) > 0 && chart.Contains(file) && strings.Contains(file.Base(), "values") {
			s.dependsOn(unappliedValues, values.Merged)
		}
	}
	_ = chart.Walk(func(file source.Path, _ bool) bool { // loading the chart reports errors
		used := slices.Contains([]string{"templates", "charts", "crds", "values.yaml", "values.schema.json"}, file.From(chart))
		if !used {
			consider(file)
		}
		return !used
	})
	for _, e := range s.entries {
		if e.kind == fileEntry && !e.named && !bytes.Contains(e.text, []byte("apiVersion")) && path.Ext(e.name) != ".json" {
			consider(e.path)
		}
	}
}

// compareDisabledTemplates reports changed route and policy templates that produce nothing with the chart's defaults,
// if the repository has values files that might enable them.
func (s *step) compareDisabledTemplates(docs []source.Document) {
	if len(s.charts) != 1 || s.unevaluated[unappliedValues] == "" {
		return
	}
	chart, all := s.charts[0], templatesMatching(s.entry.path, mentionsTrafficAPI)
	chart.disabled = maps.Clone(all)
	maps.DeleteFunc(chart.disabled, func(name, _ string) bool { return strings.HasPrefix(path.Base(name), "_") }) // only included
	for _, doc := range docs {
		delete(chart.disabled, doc.Source.File)
	}
	if s.Base == nil || s.Base.charts[chart.key] == nil || s.Base.charts[chart.key].templates == chart.templates {
		return
	}
	report := func(side, other map[string]string) {
		for _, name := range slices.Sorted(maps.Keys(side)) {
			if !slices.Contains(slices.Collect(maps.Values(other)), side[name]) {
				s.gaps = append(s.gaps, result.Gap{
					Kind: result.Unmodelled, Object: fileRef(name), Blocks: result.BlocksRequests,
					Text: "This Helm template changed, but it was not analyzed, because the chart's default values disable it. Use --values, " +
						"or add the chart to the \"releases\" list in .mesh-audit.yaml.",
				})
			}
		}
	}
	before := s.Base.charts[chart.key].disabled
	report(chart.disabled, before)
	report(before, all)
}

// compareUnevaluated makes the result incomplete if such an input differs from every version in the base revision.
func (s *step) compareUnevaluated(summary *Summary) {
	s.dependsOn(destinationCluster, s.destination)
	key := s.key()
	key.Source = result.Source{} // the controller can move to another file
	summary.unevaluated[key] = append(summary.unevaluated[key], s.unevaluated)
	if s.Base == nil || s.Base.unevaluated[key] == nil || !s.affectsMesh() {
		return
	}
	for _, input := range []unevaluatedInput{sourceRevision, destinationCluster, unavailableValues, unappliedValues} {
		if !slices.ContainsFunc(s.Base.unevaluated[key], func(base unevaluatedDigests) bool { return base[input] == s.unevaluated[input] }) {
			s.gaps = append(s.gaps, result.Gap{
				Kind: result.Unmodelled, Object: s.object, All: true, Blocks: result.BlocksRequests, Text: string(input),
			})
		}
	}
}

// affectsMesh is false for an unrendered release other than Istio's, whose changes are detected by its digest.
func (s *step) affectsMesh() bool {
	return slices.ContainsFunc(s.docs, func(d source.Document) bool { return isController(d) || s.Analyzed(d.Group, d.Kind) }) ||
		slices.ContainsFunc(s.charts, func(c *renderedChart) bool { return len(c.disabled) > 0 }) ||
		slices.ContainsFunc(s.releases, func(r release.Release) bool { return strings.Contains(r.Repository+r.Chart+r.Name, "istio") })
}
