package coverage

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/shared/unseen"
)

// checkHeadlessPorts reports a port that starts to need a listener for each pod, if the input lacks those pods.
// The sizes omit these listeners, so they can show a saving where the configuration grows.
func (c *Comparison) checkHeadlessPorts() {
	if len(c.edits) == 0 {
		return
	}
	for _, uncounted := range idle.HeadlessWithoutPods(c.Head.Mesh) {
		ref := uncounted.Object
		before, after := registered(c.Base.Mesh, ref), registered(c.Head.Mesh, ref)
		if before == nil || after == nil {
			continue
		}
		for _, port := range after.Ports {
			old := before.Port(port.Number)
			if old == nil || idle.HasPodListeners(before, *old) || !idle.HasPodListeners(after, port) {
				continue
			}
			text := fmt.Sprintf("Sidecars now need a listener for each pod on port %d of this headless Service. The input lacks those pods, "+
				"so the sizes understate the growth.", port.Number)
			c.gaps.Add(result.Gap{Kind: result.Assumed, Object: ref, Counted: true, Code: unseen.PodListenersCode, Text: text})
			c.addWarning(ref, text)
		}
	}
}

// registered returns the entry of a Kubernetes Service in istiod's registry, or nil.
func registered(m *mesh.Mesh, ref result.Ref) *mesh.Service {
	for _, view := range m.Views {
		if svc := view.Service(view.KubernetesHost(ref.Name, ref.Namespace), ref.Namespace); svc != nil {
			return svc
		}
	}
	return nil
}
