package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var virtualServiceNotImported = &Rule{
	ID: "MA2013", Name: "virtualservice-not-imported", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Sidecar", "Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for view, vs := range p.written() {
			names := vs.Spec.GetGateways()
			if p.isRoutedIn(vs, vs.Namespace) || len(names) > 0 && !slices.Contains(names, "mesh") || !p.forOthers(view, vs) {
				continue
			}
			at := sidecarNear(view, vs.Namespace)
			if at == nil || at.Namespace != vs.Namespace {
				continue
			}
			why := p.turnedAway(at, vs.Spec.GetHosts(), func(r *result.Reason) bool { return r.Rule == "SC-11" && r.Object.Namespace == vs.Namespace })
			known := slices.ContainsFunc(vs.Spec.GetHosts(), func(h string) bool { return p.scoper(view).For(at).Service(h) != nil })
			if why == nil || !known {
				continue
			}
			p.Report(result.Finding{
				Object: why.Object, Field: why.Field, Fix: []result.Fix{{Object: why.Object, Field: why.Field, YAML: "- ./*"}},
				Message: fmt.Sprintf("Sidecar does not import VirtualService %s/%s", vs.Namespace, vs.Name),
				Cause: fmt.Sprintf("The Sidecar's egress.hosts has no entry that matches %s/%s, so clients use the default route.",
					vs.Namespace, vs.Spec.GetHosts()[0]),
			}, p.groupsIn(vs.Namespace)...)
		}
	},
}

// forOthers reports a VirtualService that is for a service of another namespace: it is
// meant for callers in its own.
func (p *Pass) forOthers(view *mesh.View, vs *mesh.VirtualService) bool {
	return slices.ContainsFunc(vs.Spec.GetHosts(), func(h string) bool {
		found := view.ServicesByHost(h)
		return len(found) > 0 && !slices.ContainsFunc(found, func(s *mesh.Service) bool { return s.Namespace == vs.Namespace })
	})
}

// groupsIn are the sidecars of a namespace.
func (p *Pass) groupsIn(namespace string) (out []*result.Group) {
	for g := range p.sidecars() {
		if g.Namespace == namespace {
			out = append(out, g)
		}
	}
	return out
}
