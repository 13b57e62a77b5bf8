package placeholder

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// wrongPortGaps reports the new addresses in the values of unrendered releases that name a missing port of a Service.
func (x *index) wrongPortGaps(before *index) []result.Gap {
	earlier, current := render.WrongPorts(before.unrendered, x.lacksPort), render.WrongPorts(x.unrendered, x.lacksPort)
	return render.UnanalyzedGaps(earlier, current, false, func(*render.Unanalyzed) bool { return true })
}

// lacksPort reports a Service in the input whose address accepts no connections on a port. Headless and ExternalName Services accept all.
func (x *index) lacksPort(service source.ID, port int) bool {
	hasPort := func(p corev1.ServicePort) bool { return int(p.Port) == port }
	return slices.ContainsFunc(x.services[service.Namespace], func(s *corev1.Service) bool {
		hasAddress := s.Spec.ClusterIP != corev1.ClusterIPNone && s.Spec.Type != corev1.ServiceTypeExternalName
		return s.Name == service.Name && hasAddress && !slices.ContainsFunc(s.Spec.Ports, hasPort)
	})
}
