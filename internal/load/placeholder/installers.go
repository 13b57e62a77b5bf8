package placeholder

import (
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
	"sigs.k8s.io/yaml"
)

var (
	helmfileName    = regexp.MustCompile(`^helmfile.*\.ya?ml$`)
	gatewayFileName = regexp.MustCompile(`(?i)(istio.*(gateway|ingress)|(ingress|egress|eastwest)gateway|gateway.*istio)`)
	istioChartLine  = regexp.MustCompile(`(?m)chart:.*istio.*(istiod|gateway)`)
)

// hasGatewayValues reports whether a file has values for Istio's gateway chart.
func hasGatewayValues(file string, content []byte) bool {
	var values map[string]any
	if yaml.Unmarshal(content, &values) != nil {
		return false
	}
	labels, _ := values["labels"].(map[string]any)
	hasChartKey := slices.ContainsFunc([]string{"service", "labels", "revision", "networkGateway"}, func(key string) bool {
		return values[key] != nil
	})
	return labels["istio"] != nil || hasChartKey && gatewayFileName.MatchString(filepath.ToSlash(file))
}

// comparedValues returns the part of a values file that a comparison checks, or the complete text if it is not valid YAML.
func comparedValues(content []byte, isIstio bool) any {
	var values map[string]any
	if yaml.Unmarshal(content, &values) != nil {
		return content
	}
	return effect.SignificantValues(values, isIstio)
}

// helmfileReleases returns the entries of a helmfile that install istiod or a gateway. If the file is a template
// that has such entries, it returns the complete text.
func helmfileReleases(content []byte) (entries []any) {
	if !istioChartLine.Match(content) {
		return nil
	}
	for document := range strings.SplitSeq(string(content), "\n---") {
		var file struct{ Releases []map[string]any }
		if yaml.Unmarshal([]byte(document), &file) != nil {
			return []any{string(content)}
		}
		for _, entry := range file.Releases {
			if chart, _ := entry["chart"].(string); strings.Contains(chart, "istio") && path.Base(chart) != "base" {
				entries = append(entries, entry)
			}
		}
	}
	return entries
}
