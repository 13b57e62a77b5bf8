package render

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var mayDeployRoutes = textscan.MustCompile(trafficGroups + `|(?m)^kind: *["']?(Application(Set)?|HelmRelease|Kustomization)\b`)

var definesBackend = textscan.MustCompile(`(?m)^kind: *["']?(\{\{|(Service|Deployment|StatefulSet|DaemonSet|Rollout)\b)`)

// describeSkipped records what a release's failed templates might define. The digest then covers only the inputs of those templates,
// because a comparison sees the effect of the other templates.
func describeSkipped(r *release.Release, failure *helm.TemplateError, otherInputs []any) {
	r.InvalidTemplates = failure.Invalid
	r.OmitsRoutes = slices.ContainsFunc(failure.Skipped, mayDeployRoutes.MatchString)
	r.OmitsBackends = slices.ContainsFunc(failure.Skipped, definesBackend.MatchString)
	if !r.MayBeIstio() {
		r.Digest = source.Digest(r.Name, r.Namespace, failure.Skipped, effect.SignificantValues(failure.Values, false), otherInputs)
	}
}

// warnOfInvalidTemplates reports an edit that leaves a template invalid. It loses no request, because Helm deploys nothing.
func (s *step) warnOfInvalidTemplates(names []string) {
	for _, name := range names {
		text, _ := source.Open(s.Tree, name).Read() // a template in an archive counts as empty
		s.unanalyzed = append(s.unanalyzed, Unanalyzed{
			Object: fileRef(name), Digest: source.Digest(text),
			warning: "This template is invalid, so Helm cannot install the chart, and the edit was not analyzed.",
		})
	}
}

// unreferencedChart describes a chart that is not rendered because no release refers to it. A script might still install it.
func (s *step) unreferencedChart() release.Release {
	chart := s.entry.path
	hasRoutes := slices.ContainsFunc(s.docs, func(doc source.Document) bool { return mentionsTrafficAPI.Match(doc.Text) })
	var inputs []any
	_ = chart.Walk(func(file source.Path, isDir bool) bool { // an unreadable file counts as empty
		if isDir || file.Base() == "Chart.yaml" || documentation.MatchString(file.Base()) {
			return true
		}
		text, _ := file.ReadRaw(userfile.Config)
		directories := strings.Split(file.Dir().From(chart), "/")
		// A subchart, or a value such as extraObjects, can define routes too.
		hasRoutes = hasRoutes || !slices.Contains(directories, "crds") && mentionsTrafficAPI.Match(text)
		var values helm.Values
		if !slices.Contains(directories, "templates") && IsManifestName(file.Base()) && values.MergeFile(file) == nil {
			inputs = append(inputs, effect.SignificantValues(values.Merged, false))
		} else {
			inputs = append(inputs, source.Digest(text))
		}
		return true
	})
	if !hasRoutes {
		return release.Release{Digest: s.inputDigest(chart)}
	}
	return release.Release{Digest: source.Digest(inputs...), OmitsRoutes: true}
}

// kindWithoutService matches the kinds that are no Service, and from which no controller creates one.
var kindWithoutService = regexp.MustCompile(`^(Deployment|StatefulSet|DaemonSet|Pod|(Cron)?Job|ConfigMap|\w*Secret|ServiceAccount|` +
	`\w*Role(Binding)?|PersistentVolume\w*|\w+Autoscaler|PodDisruptionBudget|NetworkPolicy|\w+Monitor|PrometheusRule|Namespace)$`)

// lacksServices reports a chart directory without dependencies, whose templates all show that they create no Service.
func lacksServices(chart source.Path) bool {
	metadata, err := helm.ReadMetadata(chart)
	if err != nil || !chart.IsDir() || len(metadata.Dependencies) > 0 || chart.Join("charts").IsDir() {
		return false
	}
	for _, file := range filesBelow(chart.Join("templates")) {
		text, err := file.Read()
		if err != nil {
			return false
		}
		if strings.HasPrefix(file.Base(), "_") || documentation.MatchString(file.Base()) {
			continue
		}
		for _, doc := range source.Cut("", templateComment.ReplaceAll(text, nil)) {
			if mayCreateService(withoutComments(string(doc.Text))) {
				return false
			}
		}
	}
	return true
}

var (
	// topLevelOutput matches an action at the start of a line that can print a whole resource.
	topLevelOutput = regexp.MustCompile(`(?m)^\{\{-?\s*(include|template|tpl|toYaml|\.)[^|]*(\}\}|\|\s*toYaml)`)
	anyKind        = regexp.MustCompile(`(?m)^kind: *(.*?)\s*$`)
)

func mayCreateService(document string) bool {
	kinds := anyKind.FindAllStringSubmatch(document, -1)
	if len(kinds) == 0 {
		prints := func(action string) bool { return !controlAction.MatchString(action) }
		return len(literalsOf(document)) > 0 || slices.ContainsFunc(templateAction.FindAllString(document, -1), prints)
	}
	isOther := func(kind []string) bool { return !kindWithoutService.MatchString(kind[1]) }
	return topLevelOutput.MatchString(document) || slices.ContainsFunc(kinds, isOther)
}

var documentation = regexp.MustCompile(`\.md$|^NOTES\.txt$`)
