package effect

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// workloadKinds have a pod template at spec.template, unlike a CronJob. A patch of any other kind counts as significant.
	workloadKinds   = []string{"Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Rollout", "Job"}
	wholeContainers = regexp.MustCompile(`^/spec(/template(/spec(/(initC|c)ontainers(/[^/]+)?)?)?)?$`)
	inertKinds      = []string{
		"Secret", "ExternalSecret", "SealedSecret", "Role", "ClusterRole", "RoleBinding", "ClusterRoleBinding", "PersistentVolumeClaim",
		"PodDisruptionBudget", "ServiceMonitor", "PodMonitor", "PrometheusRule",
	}
)

// SignificantPatch returns the parts of a strategic merge patch or JSON patch that can affect traffic. The result can be empty.
// kind and name describe the target, whose manifest is not available.
func SignificantPatch(kind, name string, patch any) map[string]any {
	fields := map[string]any{}
	switch operations, isList := patch.([]any); {
	case slices.Contains(inertKinds, kind):
	case !slices.Contains(workloadKinds, kind) || strings.Contains(name, "istio") || strings.Contains(name, "ztunnel"):
		fields[""] = patch
	case isList:
		for _, item := range operations {
			operation, _ := item.(map[string]any)
			pointer, _ := operation["path"].(string)
			edited := map[string]any{}
			if wholeContainers.MatchString(pointer) { // unlike a merge, this drops the fields that the value omits
				edited[pointer] = operation["value"]
			}
			if addSignificant(edited, pathOf(pointer), operation["value"]); len(edited) > 0 || operation["from"] != nil {
				earlier, _ := fields[""].([]any)
				fields[""] = append(earlier, []any{operation["op"], operation["from"], edited})
			}
		}
	default:
		addSignificant(fields, "", patch)
		delete(fields, ".metadata.name") // they only select the target
		delete(fields, ".metadata.namespace")
	}
	return fields
}

// pathOf converts a JSON pointer such as /spec/containers/0/image to .spec.containers[0].image.
func pathOf(pointer string) (path string) {
	for token := range strings.SplitSeq(strings.TrimPrefix(pointer, "/"), "/") {
		if strings.Trim(token, "-0123456789") == "" {
			path += "[" + token + "]"
		} else {
			path += "." + token
		}
	}
	return path
}

// addSignificant flattens a value of a workload, without its inert fields.
func addSignificant(fields map[string]any, path string, value any) {
	if isInertInWorkload(path, value) {
		return
	}
	items, isList := value.([]any)
	switch children, _ := value.(map[string]any); {
	case len(children) > 0:
		for key, child := range children {
			addSignificant(fields, path+"."+key, child)
		}
	case isList && strings.HasSuffix(strings.ToLower(path), "containers"):
		for _, item := range items {
			container, _ := item.(map[string]any)
			name, _ := container["name"].(string)
			addSignificant(fields, path+"["+name+"]", item)
		}
	default:
		fields[path] = value
	}
}

func isInertInWorkload(path string, value any) bool {
	if field, inPod := strings.CutPrefix(path, ".spec.template.spec."); inPod {
		return Of("pod."+field).Status == Inert && !strings.Contains(field, "[istio-")
	}
	if field, inSpec := strings.CutPrefix(path, ".spec."); inSpec {
		key, _, _ := strings.Cut(field, ".")
		return isInertValue(key, value, false)
	}
	return path == ".apiVersion" || path == ".kind" || strings.HasPrefix(path, ".metadata.annotations") ||
		strings.HasPrefix(path, ".metadata.labels")
}
