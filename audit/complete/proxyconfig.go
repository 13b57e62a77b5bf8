package complete

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	networkingv1beta1 "istio.io/client-go/pkg/apis/networking/v1beta1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// proxyConfig is a pod's ProxyConfig as injection by an istiod of the version
// writes it: the mesh's default, under the ProxyConfigs without selector, the
// pod's annotation, and the ProxyConfigs that select it (Istio
// pilot/pkg/model/proxy_config.go).
func (f *meshFacts) proxyConfig(pod *corev1.Pod, version string) map[string]any {
	var annotation map[string]any
	if text := pod.Annotations[annotationConfig]; text != "" {
		_ = yaml.Unmarshal([]byte(text), &annotation)
	}
	away := pod.Namespace != f.root
	out := mergeProxyConfig(f.defaults, f.written(f.root, nil))
	if away {
		out = mergeProxyConfig(out, f.written(pod.Namespace, nil))
	}
	out = mergeProxyConfig(out, annotation)
	if away && minor(version) >= 32 {
		out = mergeProxyConfig(out, f.written(f.root, pod))
	}
	return mergeProxyConfig(out, f.written(pod.Namespace, pod))
}

// written is what the oldest ProxyConfig of a namespace says that selects the pod
// or, without a pod, has no selector; nil: there is none.
func (f *meshFacts) written(namespace string, pod *corev1.Pod) map[string]any {
	var oldest *networkingv1beta1.ProxyConfig
	for _, c := range f.proxyConfigs {
		selector := c.Spec.GetSelector()
		if c.Namespace != namespace || pod == nil && selector != nil || pod != nil && !snapshot.Selects(selector.GetMatchLabels(), pod.Labels) {
			continue
		}
		if oldest == nil || cmp.Or(c.CreationTimestamp.Compare(oldest.CreationTimestamp.Time), strings.Compare(c.Name, oldest.Name)) < 0 {
			oldest = c
		}
	}
	if oldest == nil {
		return nil
	}
	out := map[string]any{}
	if n := oldest.Spec.GetConcurrency(); n != nil {
		out["concurrency"] = n.GetValue()
	}
	if variables := oldest.Spec.GetEnvironmentVariables(); len(variables) > 0 {
		metadata := map[string]any{}
		for name, value := range variables {
			metadata[name] = value
		}
		out["proxyMetadata"] = metadata
	}
	return out
}

// minor is the N of Istio 1.N; 0: it is no such version.
func minor(version string) int {
	var n int
	_, _ = fmt.Sscanf(version, "1.%d", &n)
	return n
}

// mergeProxyConfig puts a ProxyConfig on top of another, field by field, and
// what these two fields hold key by key (Istio pkg/config/mesh/mesh.go).
func mergeProxyConfig(base, top map[string]any) map[string]any {
	out := map[string]any{}
	maps.Copy(out, base)
	maps.Copy(out, top)
	for _, field := range []string{"proxyMetadata", "proxyHeaders"} {
		below, _ := base[field].(map[string]any)
		above, _ := top[field].(map[string]any)
		if len(below) > 0 && len(above) > 0 {
			merged := maps.Clone(below)
			maps.Copy(merged, above)
			out[field] = merged
		}
	}
	return out
}
