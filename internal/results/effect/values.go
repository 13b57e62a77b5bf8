package effect

import (
	"regexp"
	"slices"
)

// valueRows are the Helm values that charts reserve, by convention, for the application. Each pattern matches a key at any depth.
// Do not add rows for particular charts: the remedy is to download the chart.
var valueRows = []struct {
	key     *regexp.Regexp
	applies func(value any) bool
	// forIstio is false if Istio's own charts use the key for something that affects traffic, such as the version.
	forIstio bool
}{
	{regexp.MustCompile(`^(image|tag|imageTag)$`), isScalar, false},
	{regexp.MustCompile(`^image$`), isImage, false},
	{regexp.MustCompile(`^((extra)?[eE]nv(s|Vars?|From|ironment(Variables)?)?)$`), func(v any) bool { return !isScalar(v) }, false},
	{regexp.MustCompile(`^((extra)?[vV]olume(s|Mounts)|persistence|pvcs?|mounts?|storageClass(Name)?|volumeClaimTemplates?)$`), isAny, false},
	{regexp.MustCompile(`^(serviceMonitors?|podMonitors?|prometheusRules?)$`), isAny, false},
	{regexp.MustCompile(`^resources$`), isResources, true},
	{regexp.MustCompile(`^(replicas|replicaCount|(min|max)Replicas)$`), func(v any) bool { n, _ := v.(float64); return n > 0 }, true},
	{regexp.MustCompile(`^(nodeSelector|tolerations|affinity|topologySpreadConstraints|priorityClassName|podDisruptionBudget|autoscaling|` +
		`strategy|updateStrategy|minReadySeconds|revisionHistoryLimit|terminationGracePeriodSeconds|imagePull(Policy|Secrets))$`), isAny, true},
}

func isAny(any) bool { return true }

func isScalar(value any) bool {
	switch value.(type) {
	case map[string]any, []any:
		return false
	}
	return true
}

func isImage(value any) bool {
	return hasOnlyKeys(value, "registry", "repository", "name", "tag", "version", "digest", "sha", "pullPolicy", "pullSecrets")
}

// isResources accepts requests and limits, also for each of several components. It excludes the lists of manifests that some charts
// accept under the same key.
func isResources(value any) bool {
	components, ok := value.(map[string]any)
	for _, component := range components {
		ok = ok && hasOnlyKeys(component, "limits", "requests")
	}
	return ok || hasOnlyKeys(value, "limits", "requests", "claims")
}

func hasOnlyKeys(value any, keys ...string) bool {
	fields, ok := value.(map[string]any)
	for key := range fields {
		ok = ok && slices.Contains(keys, key)
	}
	return ok
}

// SignificantValues returns a copy of Helm values without the inert ones. isIstio specifies that they are for one of Istio's charts.
func SignificantValues(values map[string]any, isIstio bool) map[string]any {
	out := map[string]any{}
	for key, value := range values {
		if isInertValue(key, value, isIstio) {
			continue
		}
		switch v := value.(type) {
		case map[string]any:
			if rest := SignificantValues(v, isIstio); len(rest) > 0 || len(v) == 0 {
				out[key] = rest
			}
		case []any:
			items := slices.Clone(v)
			for i := range items {
				if item, ok := items[i].(map[string]any); ok {
					items[i] = SignificantValues(item, isIstio)
				}
			}
			out[key] = items
		default:
			out[key] = value
		}
	}
	return out
}

func isInertValue(key string, value any, isIstio bool) bool {
	for _, row := range valueRows {
		if (row.forIstio || !isIstio) && row.key.MatchString(key) && row.applies(value) {
			return true
		}
	}
	return false
}
