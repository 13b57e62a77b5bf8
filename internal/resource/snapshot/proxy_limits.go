package snapshot

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// LimitOriginsAnnotation is set on a synthesized pod whose proxy has limits that its template does not specify.
// Its value is a list such as "cpu=assumed,memory=values".
const LimitOriginsAnnotation = "mesh-audit/proxy-limits"

// The origins of a limit other than the pod itself.
const (
	LimitFromValues = "values"  // the Helm value global.proxy.resources
	LimitAssumed    = "assumed" // the default of that value, because the installation is not in the input
)

// ProxyLimits are the resource limits of the istio-proxy container. Zero means no limit.
type ProxyLimits struct {
	CPU                     int64 // millicores
	Memory                  int64 // bytes
	CPUOrigin, MemoryOrigin string
}

func (b *Builder) proxyLimitsOf(annotations map[string]string, spec *corev1.PodSpec) *ProxyLimits {
	c, _ := FindProxyContainer(spec)
	if c == nil {
		return nil
	}
	limits := ProxyLimits{CPU: c.Resources.Limits.Cpu().MilliValue(), Memory: c.Resources.Limits.Memory().Value()}
	for item := range strings.SplitSeq(annotations[LimitOriginsAnnotation], ",") {
		if origin, ok := strings.CutPrefix(item, "cpu="); ok {
			limits.CPUOrigin = b.intern.string(origin)
		} else if origin, ok := strings.CutPrefix(item, "memory="); ok {
			limits.MemoryOrigin = b.intern.string(origin)
		}
	}
	if b.intern.limits[limits] == nil {
		b.intern.limits[limits] = new(limits)
	}
	return b.intern.limits[limits]
}
