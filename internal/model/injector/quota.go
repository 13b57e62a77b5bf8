package injector

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const resourceAnnotation = "sidecar.istio.io/proxy"

// MissingForQuota returns why a ResourceQuota makes the API server reject a pod's sidecar, or nil. A quota on a request or limit
// requires every container to specify it (kubernetes.io/docs/concepts/policy/resource-quotas). The ranges can be of any namespace.
func MissingForQuota(pod *snapshot.Pod, ranges []snapshot.Config[*corev1.LimitRangeSpec]) *Rejection {
	isSet := func(suffix string) bool { return pod.Annotations[resourceAnnotation+suffix] != "" }
	if pod.ProxyLimits == nil || !slices.ContainsFunc([]string{"CPU", "CPULimit", "Memory", "MemoryLimit"}, isSet) {
		return nil
	}
	quotas, defaults := quotasAndDefaults(pod.Namespace, ranges)
	for _, r := range []struct {
		name, suffix string
		limit        int64
	}{{"cpu", "CPU", pod.ProxyLimits.CPU}, {"memory", "Memory", pod.ProxyLimits.Memory}} {
		limit, request := "limits."+r.name, "requests."+r.name
		reject := func(field, suffix string) *Rejection {
			problem := fmt.Sprintf("ResourceQuota %s requires %s, and the pod's %s* annotations replace the proxy's default resources",
				quotas[field], field, resourceAnnotation)
			return &Rejection{resourceAnnotation + suffix, problem, "the API server"}
		}
		switch {
		case r.limit != 0, isSet(r.suffix + "Limit"), defaults[limit]: // the request defaults to the limit
		case quotas[limit] != "":
			return reject(limit, r.suffix+"Limit")
		case quotas[request] != "" && !isSet(r.suffix) && !defaults[request]:
			return reject(request, r.suffix)
		}
	}
	return nil
}

// quotasAndDefaults returns the ResourceQuota that requires each field, such as limits.cpu, and the fields that a LimitRange fills in.
func quotasAndDefaults(namespace string, ranges []snapshot.Config[*corev1.LimitRangeSpec]) (map[string]string, map[string]bool) {
	quotas, defaults := map[string]string{}, map[string]bool{}
	addDefaults := func(prefix string, lists ...corev1.ResourceList) {
		for _, list := range lists {
			for name := range list {
				defaults[prefix+string(name)] = true
			}
		}
	}
	for i := range ranges {
		if ranges[i].Namespace != namespace {
			continue
		}
		for _, item := range ranges[i].Spec.Limits {
			switch item.Type {
			case snapshot.LimitTypeQuota:
				for name := range item.Max { // "cpu" is short for "requests.cpu"
					quotas[string(name)], quotas["requests."+string(name)] = ranges[i].Name, ranges[i].Name
				}
			case corev1.LimitTypeContainer:
				addDefaults("limits.", item.Default, item.Max)
				addDefaults("requests.", item.DefaultRequest, item.Min)
			default:
			}
		}
	}
	return quotas, defaults
}
