package coverage

import (
	"maps"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkCaptureDefaults reports an edit of a mesh-wide capture setting that the running pods hide.
// With Istio's CNI plugin, the injector writes the earlier value into each pod's annotations.
func (c *Comparison) checkCaptureDefaults() {
	for before, pod := range c.workloadProxies {
		was, view := before.Proxy().View.CaptureDefaults, pod.Proxy().View
		if pod.Assumed || view.Istiod == nil || maps.Equal(was, view.CaptureDefaults) {
			continue
		}
		for _, setting := range snapshot.CaptureDefaults {
			value := valueOf(setting, view.CaptureDefaults)
			if injected, found := c.injectedAnnotation(pod, setting.Annotation); found && injected != value && valueOf(setting, was) != value {
				c.gaps.Add(effect.Bind(effect.Unknown("capture-default", view.Istiod.Ref(),
					effect.Problem("global.proxy.%s changes, but the running pods have the earlier value in an annotation.", setting.Value).
						Explain("Their requests after a restart are not simulated.").
						Next("Compare the manifests without a cluster or snapshot.")), value))
			}
		}
	}
}

func valueOf(setting snapshot.CaptureDefault, defaults map[string]string) string {
	if value, isSet := defaults[setting.Annotation]; isSet {
		return value
	}
	return setting.Standard
}

// injectedAnnotation returns a capture setting that a pod has, but its template does not. It omits the agent's port.
func (c *Comparison) injectedAnnotation(pod *dataplane.Pod, annotation string) (value string, found bool) {
	kind, name := mesh.OwnerOf(pod.Pod)
	w := c.Head.Mesh.Snapshot.In(pod.Cluster).FindWorkload(snapshot.Key{Kind: kind, Namespace: pod.Namespace, Name: name})
	if w == nil || w.Template == nil {
		return "", false
	}
	_, isWritten := w.Template.Annotations[annotation]
	value, found = pod.Annotations[annotation]
	return strings.TrimSuffix(strings.TrimSuffix(value, "15020"), ","), found && !isWritten
}
