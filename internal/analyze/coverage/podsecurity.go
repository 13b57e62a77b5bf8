package coverage

import (
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkPodSecurity covers the first workloads that need Istio's CNI plugin, if the input does not show whether sidecars use it.
func (c *Comparison) checkPodSecurity() {
	for _, pod := range c.Base.Pods() {
		if namespace, _ := c.Base.ForbidsIstioInit(pod); namespace != nil {
			return
		}
	}
	for _, pod := range c.Head.Pods() {
		if namespace, certain := c.Head.ForbidsIstioInit(pod); namespace != nil && !certain && c.Selects(pod) && c.Base.Pod(pod.Source()) != nil {
			c.gaps.Block("pod-security", namespace.Ref(),
				effect.Problem("Pod Security level %s rejects pods with a sidecar, unless they use Istio's CNI plugin.",
					namespace.Labels[dataplane.PodSecurityLabel]).
					Next("Add Istio's installation "+effect.ToInput+", or check that the istiod chart's cni.enabled value is true."))
		}
	}
}
