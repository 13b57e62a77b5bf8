package complete

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// chartLimits is the default of global.proxy.resources.limits in the istiod chart.
var chartLimits = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("2"), corev1.ResourceMemory: resource.MustParse("1Gi")}

// injectorLimits returns global.proxy.resources.limits by revision.
func injectorLimits(r *load.Result) map[string]corev1.ResourceList {
	out := map[string]corev1.ResourceList{}
	for _, o := range r.Objects {
		cm, ok := o.Obj.(*corev1.ConfigMap)
		if !ok || cm.Data["values"] == "" {
			continue
		}
		var values struct {
			Global struct {
				Proxy struct {
					Resources struct{ Limits corev1.ResourceList }
				}
			}
		}
		if suffix, ok := strings.CutPrefix(cm.Name, injectorConfigMap); ok && yaml.Unmarshal([]byte(cm.Data["values"]), &values) == nil {
			revision := strings.TrimPrefix(suffix, "-")
			if revision == "" {
				revision = "default"
			}
			out[revision] = values.Global.Proxy.Resources.Limits
		}
	}
	return out
}

// nativeResources returns the resources of an istio-proxy init container, with which a pod can customize a native sidecar.
func nativeResources(pod *corev1.PodSpec) corev1.ResourceRequirements {
	for i := range pod.InitContainers {
		if pod.InitContainers[i].Name == proxyContainer {
			return pod.InitContainers[i].Resources
		}
	}
	return corev1.ResourceRequirements{}
}

// setSidecarLimits follows the "resources" block of Istio's injection-template.yaml: one annotation replaces all defaults.
func (c *completer) setSidecarLimits(pod *metav1.ObjectMeta, proxy *corev1.Container, revision string) {
	const prefix = "sidecar.istio.io/proxy"
	if !slices.ContainsFunc([]string{"CPU", "Memory", "CPULimit", "MemoryLimit"}, func(name string) bool {
		return metav1.HasAnnotation(*pod, prefix+name)
	}) {
		c.setDefaultLimits(pod, proxy, revision)
		return
	}
	for name, annotation := range map[corev1.ResourceName]string{corev1.ResourceCPU: "CPULimit", corev1.ResourceMemory: "MemoryLimit"} {
		limit, err := resource.ParseQuantity(pod.Annotations[prefix+annotation])
		if err == nil && limit.Sign() >= 0 { // lint reports an invalid one
			setLimit(proxy, name, limit)
		}
	}
}

// setDefaultLimits applies the limits of the revision's Helm values.
func (c *completer) setDefaultLimits(pod *metav1.ObjectMeta, proxy *corev1.Container, revision string) {
	limits, known := c.mesh.proxyLimits[revision]
	origin := snapshot.LimitFromValues
	if !known {
		limits, origin = chartLimits, snapshot.LimitAssumed
	}
	var origins []string
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if limit := limits[name]; !limit.IsZero() && setLimit(proxy, name, limit) {
			origins = append(origins, string(name)+"="+origin)
		}
	}
	if len(origins) > 0 {
		metav1.SetMetaDataAnnotation(pod, snapshot.LimitOriginsAnnotation, strings.Join(origins, ","))
	}
}

// setLimit keeps a limit that the pod's own istio-proxy container has, as the injector does. It reports whether it set the limit.
func setLimit(proxy *corev1.Container, name corev1.ResourceName, limit resource.Quantity) bool {
	if _, found := proxy.Resources.Limits[name]; found {
		return false
	}
	limits := corev1.ResourceList{name: limit}
	maps.Copy(limits, proxy.Resources.Limits)
	proxy.Resources.Limits = limits
	return true
}
