package render

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/render/terraform"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
)

var (
	// gatewayChart matches a reference to one of Istio's gateway charts, or the gateways of an IstioOperator or a chart's template.
	gatewayChart = regexp.MustCompile(`(?m)istio[\w./-]*/gateway\b["']?(\s|$|[,}])|` +
		`\b(chart|name)\W+(gateway|istio-(in|e)gress)["']?\s*($|[,}])|` +
		`\b(in|e)gressGateways\b|inject\.istio\.io/templates\W+gateway`)
	// chartName captures the words that might name a chart.
	chartName = regexp.MustCompile(`(?m)(?:\b(?:chart|name)\W+|/)([a-z-]+)["']?(?:\s|$|[,}])`)
	// releaseStart matches the start of a release in a helmfile, a kustomization, a script or Terraform's files.
	releaseStart    = regexp.MustCompile(`(?m)^(---|resource\s| {0,2}-\s)|\bhelm\s+(install|upgrade|template)\b`)
	namespaceOption = regexp.MustCompile(`(?:\bnamespace["']?\s*[:= ]|\s-n)\s*["']?([a-z0-9-]+)`)
)

// maySelectGateway reports whether a NetworkPolicy can apply to the pods of a gateway or ingress controller that the environment needs,
// but that its input lacks.
func (c *Change) maySelectGateway(policy document) bool {
	if c.LacksGateway == nil || !c.LacksGateway(nil) && len(c.MissingControllers) == 0 {
		return false
	}
	spec, _ := decodeSpec[struct { // an invalid policy selects nothing
		PodSelector struct{ MatchLabels map[string]string }
	}](policy.manifest)
	labels := spec.PodSelector.MatchLabels
	isNamedAfter := func(controller string) bool { return strings.Contains(policy.id.Namespace, controller) }
	return len(labels) > 0 && c.LacksGateway(labels) || c.isMissingController(labels) ||
		slices.ContainsFunc(c.MissingControllers, isNamedAfter) || c.gatewayNamespaces().Has(policy.id.Namespace)
}

func (c *Change) isMissingController(labels map[string]string) bool {
	return slices.Contains(c.MissingControllers, edge.ProductOf(labels))
}

// namesGatewayChart reports whether a text refers to a chart of the pods that the environment lacks.
func (c *Change) namesGatewayChart(text []byte) bool {
	isController := func(match [][]byte) bool { return slices.Contains(c.MissingControllers, string(match[1])) }
	return gatewayChart.Match(text) && c.LacksGateway(nil) ||
		len(c.MissingControllers) > 0 && slices.ContainsFunc(chartName.FindAllSubmatch(text, -1), isController)
}

// gatewayNamespaces returns those to which the repository deploys such pods. A chart is not rendered, so its labels are unknown.
func (c *Change) gatewayNamespaces() sets.Set[string] {
	if c.outside.gatewayHomes != nil || c.Trees[1] == nil {
		return c.outside.gatewayHomes
	}
	names := sets.New[string]()
	for _, file := range filesBelow(source.Open(c.Trees[1], ".")) {
		name := file.Base()
		mayDeploy := IsManifestName(name) || isTemplateName(name) || terraform.IsSource(name) || isScript(file)
		if !mayDeploy || isSamplePath(file) {
			continue
		}
		if kustomize.IsFileName(name) && kustomize.Namespace(file.Dir()) != "" && c.hasGateway(file.Dir(), sets.New[string]()) {
			names.Insert(kustomize.Namespace(file.Dir()))
		}
		text, _ := file.Read() // an unreadable file deploys nothing
		for _, doc := range source.Split(name, text) {
			names.Insert(c.gatewayNamespacesIn(&doc, file.Root())...)
		}
	}
	c.outside.gatewayHomes = names
	return names
}

func (c *Change) gatewayNamespacesIn(doc *source.Document, root source.Path) (names []string) {
	switch {
	case isController(*doc):
		spec, _ := decodeSpec[struct { // an invalid controller deploys nothing
			TargetNamespace string
			Destination     struct{ Namespace string }
			Template        struct {
				Spec struct{ Destination struct{ Namespace string } }
			}
		}](doc)
		hasGateway := func(name string) bool { return c.hasGateway(root.Join(name), sets.New[string]()) }
		target := cmp.Or(spec.TargetNamespace, spec.Destination.Namespace, spec.Template.Spec.Destination.Namespace)
		if doc.Kind == "HelmRelease" {
			target = cmp.Or(target, doc.Namespace)
		}
		if target != "" && (c.namesGatewayChart(doc.Text) || slices.ContainsFunc(deployedPaths(*doc), hasGateway)) {
			names = append(names, target)
		}
	case doc.Kind == "", doc.Kind == "IstioOperator", doc.Kind == "Kustomization":
		for _, release := range releaseStart.Split(string(doc.Text), -1) {
			installsIstio := doc.Kind == "IstioOperator" && c.LacksGateway(nil)
			if !installsIstio && !c.namesGatewayChart([]byte(release)) {
				continue
			}
			for _, option := range namespaceOption.FindAllStringSubmatch(release, -1) {
				names = append(names, option[1])
			}
		}
	case c.isMissingGateway(*doc):
		names = append(names, doc.Namespace)
	}
	return names
}

func (c *Change) isMissingGateway(doc source.Document) bool {
	mentions := func(word string) bool { return bytes.Contains(doc.Text, []byte(word)) }
	if !mentions("istio-proxy") && !slices.ContainsFunc(c.MissingControllers, mentions) {
		return false
	}
	labels := podLabelsOf(&doc)
	return c.isMissingController(labels) || mentions("istio-proxy") && len(labels) > 0 && c.LacksGateway(labels)
}

// hasGateway reports whether a file, directory, chart or kustomization can deploy the gateway pods that the environment lacks.
func (c *Change) hasGateway(at source.Path, visited sets.Set[string]) bool {
	if visited.Has(at.Key()) || !at.Root().Contains(at) {
		return false
	}
	visited.Insert(at.Key())
	if file := kustomize.File(at); !file.IsZero() {
		included, _ := kustomize.Includes(at)
		return slices.ContainsFunc(append(included, file), func(other source.Path) bool { return c.hasGateway(other, visited) })
	}
	isGateway := func(doc source.Document) bool {
		isChart := doc.Kind == "" || doc.Invalid || doc.Kind == "Kustomization" || isController(doc)
		return isChart && c.namesGatewayChart(doc.Text) || c.isMissingGateway(doc)
	}
	return slices.ContainsFunc(filesBelow(at), func(file source.Path) bool {
		if !IsManifestName(file.Base()) {
			return false
		}
		text, _ := file.Read() // an unreadable file deploys nothing
		return slices.ContainsFunc(source.Split(file.Base(), text), isGateway)
	})
}
