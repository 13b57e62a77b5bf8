package lint

import (
	"cmp"
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var waypointUnusable = &Rule{
	ID: "MA2031", Name: "waypoint-unusable", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Namespace", snapshot.GatewayKind},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			if view.Ambient == nil {
				continue
			}
			for _, svc := range view.Ambient.Services {
				// A namespace can have a waypoint that is only meant for its workloads.
				if b := view.ServiceWaypoint(svc); b.Problem != mesh.WaypointWrongType || b.DeclaredBy.Kind != "Namespace" ||
					view.WorkloadWaypoint(&snapshot.Meta{Namespace: svc.Namespace}).Waypoint == nil {
					p.reportBinding(view, &b, svc.Namespace, result.Ref{})
				}
			}
			for _, entry := range view.Ambient.WorkloadEntries {
				p.reportBinding(view, new(view.WorkloadWaypoint(&entry.Meta)), entry.Namespace, result.Ref{})
			}
		}
		for _, pod := range p.ambient().pods {
			view := pod.Proxy().View
			if b := view.WorkloadWaypoint(&pod.Meta); b.Problem != 0 && b.DeclaredBy == &pod.Meta {
				p.reportBinding(view, &b, pod.Namespace, p.Causes.Owner(pod.Pod))
			} else {
				p.reportBinding(view, &b, pod.Namespace, result.Ref{})
			}
		}
	},
}

// reportBinding reports the problems of a waypoint label. If the label is on a pod, owner is the pod's workload.
func (p *Pass) reportBinding(view *mesh.View, b *mesh.WaypointBinding, namespace string, owner result.Ref) {
	for _, c := range cause.WaypointProblems(b, namespace) {
		requested, object := cmp.Or(b.CanaryRequested, b.Requested), cmp.Or(owner, c.Object)
		name := requested.Namespace + "/" + requested.Name
		if p.Ways.Network().WaypointOutsideInput(view, b) {
			p.NotJudged(object, "cannot check waypoint %s because it is not defined in the input", name)
			continue
		}
		f := result.Finding{Object: object, Field: c.Field, Message: fmt.Sprintf("traffic bypasses waypoint %s", name), Cause: sentence(c.Text)}
		if object.Kind != c.Object.Kind {
			f.Field = "spec.template." + f.Field
		}
		for _, w := range view.Waypoints() {
			if b.Problem == mesh.WaypointNotFound && f.Fix == nil && w.Namespace == requested.Namespace && p.ambient().waypoints[w] != nil {
				f.Cause += didYouMean(w.Name)
				f.Fix = []result.Fix{{Object: object, Field: "metadata.labels", YAML: yamltext.Sprintf("istio.io/use-waypoint: %s", w.Name)}}
			}
		}
		p.Report(f)
	}
}
