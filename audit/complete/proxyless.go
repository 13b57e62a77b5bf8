package complete

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// proxylessGaps reports the pods with Istio's injection templates grpc-agent and grpc-simple, which add no Envoy.
func (c *completer) proxylessGaps() []result.Gap {
	var names []string
	for _, o := range c.read.Objects {
		if pod, isPod := o.Obj.(*corev1.Pod); isPod && strings.Contains(pod.Annotations[annotationTemplate], "grpc-") {
			names = append(names, pod.Namespace+"/"+pod.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return []result.Gap{{
		Kind: result.Assumed, Counted: true, Proxies: names,
		Text: "pods that use proxyless gRPC are predicted as if they had a sidecar, so their sizes and requests can be wrong",
	}}
}
