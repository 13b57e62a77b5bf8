package injector

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// OutsideRange returns why a LimitRange makes the API server reject a pod's sidecar, or nil.
// One resource annotation removes all of Istio's default limits, so the defaults of the LimitRange apply.
func OutsideRange(pod *snapshot.Pod, limits *snapshot.Config[*corev1.LimitRangeSpec]) *Rejection {
	for _, item := range limits.Spec.Limits {
		if item.Type != corev1.LimitTypeContainer || pod.ProxyLimits == nil {
			continue
		}
		check := func(name corev1.ResourceName, annotation string, limit *resource.Quantity, origin string) *Rejection {
			reject := func(suffix, format string, value, bound *resource.Quantity) *Rejection {
				problem := fmt.Sprintf("the proxy's %s "+format+" of %s in LimitRange %s", name, value, bound, limits.Name)
				return &Rejection{annotation + suffix, problem, "the API server"}
			}
			request, err := resource.ParseQuantity(pod.Annotations[annotation])
			least, most, standard := item.Min[name], item.Max[name], item.Default[name]
			if standard.IsZero() {
				standard = most
			}
			switch {
			case limit.IsZero() && !standard.IsZero() && request.Cmp(standard) > 0:
				return reject("Limit", "request of %s exceeds the default limit", &request, &standard)
			case origin != snapshot.LimitAssumed && !most.IsZero() && limit.Cmp(most) > 0:
				return reject("Limit", "limit of %s exceeds the maximum", limit, &most)
			case err == nil && request.Cmp(least) < 0:
				return reject("", "request of %s is below the minimum", &request, &least)
			}
			return nil
		}
		own := pod.ProxyLimits
		if rejection := cmp.Or(
			check(corev1.ResourceCPU, "sidecar.istio.io/proxyCPU", resource.NewMilliQuantity(own.CPU, resource.DecimalSI), own.CPUOrigin),
			check(corev1.ResourceMemory, "sidecar.istio.io/proxyMemory", resource.NewQuantity(own.Memory, resource.BinarySI), own.MemoryOrigin),
		); rejection != nil {
			return rejection
		}
	}
	return nil
}
