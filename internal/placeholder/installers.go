package placeholder

import (
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

var (
	helmfileName    = regexp.MustCompile(`^helmfile.*\.ya?ml$`)
	gatewayFileName = regexp.MustCompile(`(?i)(istio.*(gateway|ingress)|(ingress|egress|eastwest)gateway|gateway.*istio)`)
	istioChartLine  = regexp.MustCompile(`(?m)chart:.*istio.*(istiod|gateway)`)
)

// schedulingValues are the values of Istio's charts that do not affect routing.
var schedulingValues = []string{
	"resources", "autoscaling", "tolerations", "affinity", "nodeSelector", "topologySpreadConstraints", "podDisruptionBudget",
	"priorityClassName", "imagePullPolicy", "imagePullSecrets", "terminationGracePeriodSeconds", "strategy", "minReadySeconds",
}

// gatewayValues returns the settings that can affect routing if a file has values for Istio's gateway chart. Otherwise, it returns nil.
func gatewayValues(file string, content []byte) map[string]any {
	var values map[string]any
	if yaml.Unmarshal(content, &values) != nil {
		return nil
	}
	labels, _ := values["labels"].(map[string]any)
	hasChartKey := slices.ContainsFunc([]string{"service", "labels", "revision", "networkGateway"}, func(key string) bool {
		return values[key] != nil
	})
	if labels["istio"] == nil && (!hasChartKey || !gatewayFileName.MatchString(filepath.ToSlash(file))) {
		return nil
	}
	if count, ok := values["replicaCount"].(float64); ok && count > 0 {
		delete(values, "replicaCount")
	}
	maps.DeleteFunc(values, func(key string, _ any) bool { return slices.Contains(schedulingValues, key) })
	return values
}

// comparedValues returns the part of a values file that a comparison checks, or the complete text if it is not valid YAML.
func comparedValues(content []byte, filter func(map[string]any) map[string]any) any {
	var values map[string]any
	if yaml.Unmarshal(content, &values) != nil {
		return content
	}
	return filter(values)
}

// istiodValues removes the scheduling settings from the values of Istio's istiod chart.
func istiodValues(values map[string]any) map[string]any {
	pilot, _ := values["pilot"].(map[string]any)
	for _, key := range schedulingValues {
		delete(values, key)
		delete(pilot, key)
	}
	if len(pilot) == 0 {
		delete(values, "pilot")
	}
	return values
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
