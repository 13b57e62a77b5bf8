package placeholder

import (
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"sigs.k8s.io/yaml"
)

var (
	gatewayFileName = regexp.MustCompile(`(?i)(istio.*(gateway|ingress)|(ingress|egress|eastwest)gateway|gateway.*istio)`)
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
	return labels["istio"] != nil || hasChartKey && gatewayFileName.MatchString(file)
}

// comparedValues returns the part of a values file that a comparison checks, or the complete text if it is not valid YAML.
func comparedValues(content []byte, isIstio bool) any {
	var values map[string]any
	if yaml.Unmarshal(content, &values) != nil {
		return content
	}
	return effect.SignificantValues(values, isIstio)
}
