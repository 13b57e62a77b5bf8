package lint

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// See ZT-1. The finding is informational, because exportTo often serves only to reduce the configuration of sidecars.
var exportToIgnoredByZtunnel = &Rule{
	ID: "MA2033", Name: "exportto-ignored-by-ztunnel", Severity: result.SeverityInfo, Since: "0.1.0",
	Needs: []string{"ServiceEntry", "Namespace", "Pod"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for i := 0; view.Ambient != nil && i < len(view.Ambient.Services); i++ {
				p.checkAmbientExport(view, view.Ambient.Services[i])
			}
		}
	},
}

func (p *Pass) checkAmbientExport(view *mesh.View, svc *mesh.Service) {
	if svc.Entry == nil || svc.Visibility != mesh.Public {
		return
	}
	exportTo := svc.Entry.Spec.GetExportTo()
	if len(exportTo) == 0 || slices.Contains(exportTo, "*") {
		return
	}
	pods := p.ambient().pods
	i := slices.IndexFunc(pods, func(pod *dataplane.Pod) bool {
		isIntended := func(s *mesh.Service) bool {
			return s.Namespace == pod.Namespace || p.scoper(view).Visible(s, pod.Namespace)
		}
		return pod.Proxy().View == view && !slices.ContainsFunc(view.ServicesByHost(svc.Host), isIntended)
	})
	if i < 0 {
		return
	}
	p.Report(result.Finding{
		Object: svc.Ref, Field: "spec.exportTo", Message: "exportTo does not restrict clients in ambient mode",
		Cause: "ztunnel ignores exportTo, so this ServiceEntry also applies to other namespaces, such as " + pods[i].Namespace +
			". To restrict access, attach an AuthorizationPolicy to the ServiceEntry and use a waypoint.",
	})
}
