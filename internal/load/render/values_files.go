package render

import (
	"bytes"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

const declareRelease = "Use --values, or add the chart to the \"releases\" list in .mesh-audit.yaml."

// fileDigests are indexed by file name.
type fileDigests map[string]string

// missingFrom returns the files whose content the other side does not have under any name.
func (d fileDigests) missingFrom(other fileDigests) []string {
	contents := slices.Collect(maps.Values(other))
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d)), func(name string) bool { return slices.Contains(contents, d[name]) })
}

// findValuesFiles records the files that look like values for the step's chart, which is rendered without them.
func (s *step) findValuesFiles() {
	chart := s.entry.path
	s.valuesFiles, s.valuesTexts = fileDigests{}, map[string][]byte{}
	var defaults helm.Values
	_ = defaults.MergeFile(chart.Join("values.yaml")) // a chart does not need defaults
	consider := func(file source.Path) {
		var values helm.Values
		if !isManifestName(file.Base()) || values.MergeFile(file) != nil || values.Merged["apiVersion"] != nil ||
			!isValuesFile(file, chart, values.Merged, defaults.Merged) {
			return
		}
		s.valuesTexts[file.String()] = values.Files[0].Text
		delete(values.Merged, "image")
		if !strings.Contains(chart.String(), "istio") { // in Istio's charts, "tag" selects the Istio version
			values.Merged = effect.SignificantValues(values.Merged, false)
		}
		if digest := source.Digest(values.Merged); !s.isNewEnvironment(file.String()) {
			text := "This Helm values file changed, but it was not used: chart " + s.entry.name + " was rendered with its default values. " +
				declareRelease + " If the file does not contain Helm values, skip it with --exclude."
			s.valuesFiles[file.String()] = digest
			s.unevaluated = append(s.unevaluated, Unanalyzed{Object: fileRef(file.String()), Digest: digest, Reason: text, awaitsTrials: true})
		}
	}
	_ = chart.Walk(func(file source.Path, _ bool) bool { // loading the chart reports errors
		skip := slices.Contains([]string{"templates", "charts", "crds", "ci", "tests", "values.yaml", "values.schema.json"}, file.From(chart))
		if !skip {
			consider(file)
		}
		return !skip
	})
	for _, e := range s.entries {
		hasRelease := s.out.Summary.referenced[e.key]&readByController != 0
		if e.kind == fileEntry && !e.named && !hasRelease && !bytes.Contains(e.text, []byte("apiVersion")) && path.Ext(e.name) != ".json" {
			consider(e.path)
		}
	}
}

// isNewEnvironment reports an added values file that neither replaces nor extends another, as values-prod-eu.yaml extends values-prod.yaml.
// Nothing ran with such a file, so it loses no request.
func (s *step) isNewEnvironment(name string) bool {
	if s.Base == nil || s.Base.unusedValues[s.entry.name] == nil {
		return false
	}
	isNew := true
	for old := range s.Base.unusedValues[s.entry.name].valuesFiles {
		isNew = isNew && !strings.HasPrefix(name, strings.TrimSuffix(old, path.Ext(old))) && !source.Open(s.Tree, old).IsMissing()
	}
	return isNew
}

// isValuesFile compares a file's top-level keys with a chart's defaults. Many other files have a key such as "service",
// so one shared key is enough only if the file's path also suggests Helm values.
func isValuesFile(file, chart source.Path, values, defaults map[string]any) bool {
	shared := 0
	for key := range values {
		if _, ok := defaults[key]; ok && key != "name" && key != "env" && key != "version" {
			shared++
		}
	}
	if chart.Contains(file) {
		return shared > 0 || strings.Contains(file.Base(), "values")
	}
	suggestive := valuesPath.MatchString(file.String()) || strings.Contains(file.Base(), chart.Base())
	return shared > 0 && suggestive || 2*shared > len(values)
}

var valuesPath = regexp.MustCompile(`(?i)values|helm|overrides|\b(envs|environments|prod|production|staging)\b`)

// readsCluster matches the template expressions whose results differ between rendering and a real upgrade.
var readsCluster = regexp.MustCompile(`\{\{[^}]*(\blookup\s|\.Release\.(IsUpgrade|IsInstall|Revision))`)

// silentTemplates returns the route and policy templates of a chart that produced none of the resources.
func silentTemplates(chart source.Path, docs []source.Document) fileDigests {
	templates := templatesMatching(chart, mentionsTrafficAPI)
	for i := range docs {
		delete(templates, docs[i].Source.File)
	}
	return templates
}

// dependsOnTemplates records the route and policy templates that produce nothing with the chart's defaults,
// if a values file in the repository or the state of the cluster might enable them.
func (s *step) dependsOnTemplates(docs []source.Document) {
	if len(s.charts) != 1 {
		return
	}
	chart, conditional := s.charts[0], templatesMatching(s.entry.path, readsCluster)
	const changed = "This Helm template changed, but it was not analyzed, because "
	all, silent := templatesMatching(s.entry.path, mentionsTrafficAPI), silentTemplates(s.entry.path, docs)
	chart.hasDisabled = s.baseChart(chart.key) != nil && s.baseChart(chart.key).hasDisabled
	s.unevaluated = append(s.unevaluated, Unanalyzed{Owner: chart.key})
	for _, name := range slices.Sorted(maps.Keys(all)) {
		part := Unanalyzed{Object: fileRef(name), Owner: chart.key, Digest: all[name]}
		failed := slices.ContainsFunc(chart.skipped, func(text string) bool { return source.Digest([]byte(text)) == part.Digest })
		switch onlyIncluded := strings.HasPrefix(path.Base(name), "_"); {
		case silent[name] == "" || onlyIncluded || failed:
		case conditional[name] != "":
			part.Reason = changed + "its output depends on the cluster or on an earlier release. " +
				"Render the chart with \"helm upgrade --dry-run=server\", and pass the manifests with -f."
		case len(s.valuesFiles) > 0:
			part.Reason, part.awaitsTrials = changed+"the chart's default values disable it. "+declareRelease, true
		}
		s.unevaluated, chart.hasDisabled = append(s.unevaluated, part), chart.hasDisabled || part.Reason != ""
	}
}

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
		if !slices.Contains(s.usedTemplates, file.String()) && !isTried && !readsCluster.Match(text) {
			edit.Reason = "This Helm template or its values changed, but it was not analyzed, because no values in the input enable it. " +
				`Supply the deployed values with --values, or under "releases" in .mesh-audit.yaml.`
			removal.Reason = edit.Reason
			s.charts[0].hasDisabled = true
		}
		s.unevaluated = append(s.unevaluated, edit, removal)
	}
}
