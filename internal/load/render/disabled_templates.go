package render

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// readsCluster matches the template expressions whose results differ between rendering and a real upgrade.
var readsCluster = regexp.MustCompile(`\{\{[^}]*(\blookup\s|\.Release\.(IsUpgrade|IsInstall|Revision))`)

// dependsOnTemplates records the route and policy templates that no release renders, although this one might deploy them.
// Call it after all releases are rendered. Acceptance files depend on the objects and digests of the parts.
func (s *step) dependsOnTemplates(in *installation) {
	isStandalone := s.object.Kind == "Chart" && len(s.charts) == 1 && s.withDefaults() == nil
	lacksValues := in.isRendered && in.guessed && !in.optional
	if !isStandalone && !lacksValues {
		return
	}
	chart := s.charts[0]
	all := templatesMatching(in.location, mentionsTrafficAPI)
	conditional := templatesMatching(in.location, readsCluster)
	chart.hasDisabled = chart.hasDisabled || s.baseChart(chart.key) != nil && s.baseChart(chart.key).hasDisabled
	s.unevaluated = append(s.unevaluated, Unanalyzed{Owner: chart.key})
	for _, name := range slices.Sorted(maps.Keys(all)) {
		const changed = "This Helm template changed, but it was not analyzed, because "
		part := Unanalyzed{Object: fileRef(name), Owner: chart.key, Digest: all[name]}
		failed := slices.ContainsFunc(chart.skipped, func(text string) bool { return source.Digest([]byte(text)) == part.Digest })
		switch {
		case s.out.Summary.templateOutput[name] != nil || failed:
		case lacksValues:
			s.unanalyzed = append(s.unanalyzed, Unanalyzed{
				Object: s.object, Subject: "Template " + name, template: name, OnlyExisting: true, Reason: needsMissingValues,
				Digest: source.Digest(source.Digest(in.Name, in.Namespace), all[name]),
			})
		case strings.HasPrefix(path.Base(name), "_"):
		case conditional[name] != "":
			part.Reason = changed + "its output depends on the cluster or on an earlier release. " +
				"Render the chart with \"helm upgrade --dry-run=server\", and pass the manifests with -f."
		case len(s.valuesFiles) > 0:
			part.Reason = changed + "the chart's default values disable it. " + declareRelease
			part.awaitsTrials = true
		}
		s.unevaluated = append(s.unevaluated, part)
		chart.hasDisabled = chart.hasDisabled || part.Reason != ""
	}
}

const needsMissingValues = "It renders nothing without the values that are missing from the input. " +
	"Add the ConfigMap or Secret with those values."

var meshAPI = regexp.MustCompile(`(\.istio\.io|gateway\.networking\.k8s\.io)/v`)

// dependsOnDisabledRoutes records the disabled routes and policies of a chart that was rendered without any values.
// The values that enable them can be in another repository. Those that a values file configures are left to its trial.
func (s *step) dependsOnDisabledRoutes(chart source.Path) {
	if !s.MayBeMissing || len(s.charts) != 1 || s.charts[0].skipped != nil || !chart.IsDir() {
		return
	}
	var supplied []value
	for _, text := range s.valuesTexts {
		supplied = append(supplied, valuesInText(result.Source{}, string(text))...)
	}
	s.unevaluated = append(s.unevaluated, Unanalyzed{Owner: "templates"})
	defaults := valuesInFile(chart.Join("values.yaml"))
	for _, file := range filesBelow(chart.Join("templates")) {
		text, _ := file.Read() // rendering reports errors
		if !meshAPI.Match(text) || strings.HasPrefix(file.Base(), "_") {
			continue
		}
		var used, switches valuePaths
		used.addReferences(helmValue, string(text))
		switches.addReferences(helmValue, source.Statements(string(text)))
		own := slices.DeleteFunc(slices.Clone(defaults), func(v value) bool { return !used.overlap(v.Path) })
		edit := Unanalyzed{
			Object: fileRef(file.String()), Owner: file.From(chart), OnlyNew: true,
			Digest: source.Digest(source.Significant(string(text)), own),
		}
		removal := Unanalyzed{Object: edit.Object, Owner: "templates", Digest: file.Base(), OnlyExisting: true}
		isTried := slices.ContainsFunc(supplied, func(v value) bool { return v.Content != false && switches.overlap(v.Path) })
		if s.templateOutput[file.String()] == nil && !isTried && !readsCluster.Match(text) {
			edit.Reason = "This Helm template or its values changed, but it was not analyzed, because no values in the input enable it. " +
				`Supply the deployed values with --values, or under "releases" in .mesh-audit.yaml.`
			removal.Reason = edit.Reason
			s.charts[0].hasDisabled = true
		}
		s.unevaluated = append(s.unevaluated, edit, removal)
	}
}
