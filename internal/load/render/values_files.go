package render

import (
	"bytes"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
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
		keys := s.valuesKeys(file)
		if keys == nil || !isValuesFile(file, chart, keys, defaults.Merged) || values.MergeFile(file) != nil {
			return
		}
		s.valuesTexts[file.String()] = values.Files[0].Text
		addresses := addressesIn("", values.Merged)
		delete(values.Merged, "image")
		if !strings.Contains(chart.String(), "istio") { // in Istio's charts, "tag" selects the Istio version
			values.Merged = effect.SignificantValues(values.Merged, false)
		}
		if digest := source.Digest(values.Merged); !s.isNewEnvironment(file.String()) {
			text := effect.Problem("this Helm values file changed, but it was not used: chart %s was rendered with its default values.",
				s.entry.name).
				Next(declareRelease + " If the file does not contain Helm values, skip it with --exclude.")
			s.valuesFiles[file.String()] = source.Digest(digest, addresses)
			part := Unanalyzed{Object: fileRef(file.String()), Digest: digest, Reason: text, awaitsTrials: true}
			s.unevaluated = slices.Concat(s.unevaluated, []Unanalyzed{part}, addressParts(part, addresses))
		}
	}
	_ = chart.Walk(func(file source.Path, _ bool) bool { // loading the chart reports errors
		skip := slices.Contains([]string{"templates", "charts", "crds", "ci", "tests", "values.yaml", helm.SchemaFile}, file.From(chart))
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

// valuesKeys returns the top-level keys of a file that might have Helm values, or nil. It reads the file once for all charts.
func (r *run) valuesKeys(file source.Path) (keys []string) {
	known, found := r.keysOfValuesFiles.Load(file)
	if found {
		return known.([]string)
	}
	var values helm.Values
	if IsManifestName(file.Base()) && values.MergeFile(file) == nil && values.Merged["apiVersion"] == nil {
		keys = slices.AppendSeq([]string{}, maps.Keys(values.Merged))
	}
	r.keysOfValuesFiles.Store(file, keys)
	return keys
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
func isValuesFile(file, chart source.Path, keys []string, defaults map[string]any) bool {
	shared := 0
	for _, key := range keys {
		if _, ok := defaults[key]; ok && key != "name" && key != "env" && key != "version" {
			shared++
		}
	}
	if chart.Contains(file) {
		return shared > 0 || strings.Contains(file.Base(), "values")
	}
	suggestive := valuesPath.MatchString(file.String()) || strings.Contains(file.Base(), chart.Base())
	return shared > 0 && suggestive || 2*shared > len(keys)
}

var valuesPath = regexp.MustCompile(`(?i)values|helm|overrides|\b(envs|environments|prod|production|staging)\b`)
