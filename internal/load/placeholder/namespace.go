package placeholder

import (
	"slices"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// ForUnreadNamespaces supports comparisons that read only one namespace of a cluster. It returns placeholders for the
// backends in other namespaces, to overlay on both revisions, and a gap for each of those backends that only head routes to.
func ForUnreadNamespaces(base, head *snapshot.Snapshot) (*load.Result, []result.Gap) {
	x := newIndex(Input{Files: &load.Result{}})
	x.indexOtherNamespaces(base)
	known := slices.Clone(x.references)
	x.indexOtherNamespaces(head)
	var gaps []result.Gap
	for _, r := range x.references[len(known):] {
		if !slices.ContainsFunc(known, func(k reference) bool { return k.service == r.service && k.port == r.port }) {
			known = append(known, r)
			gaps = append(gaps, effect.Unknown("unread-namespace", r.from,
				effect.Problem("the new route destination %s/%s cannot be checked, because only namespace %s was read.",
					r.service.Namespace, r.service.Name, head.Partial).
					Next("Read the whole cluster, or use --on with a snapshot of it.")))
		}
	}
	x.add(x.backendsFor(x.unknownBackends()))
	return x.files, gaps
}

func (x *index) indexOtherNamespaces(s *snapshot.Snapshot) {
	for i := range s.VirtualServices {
		x.indexVirtualService(s.VirtualServices[i].Ref(), s.VirtualServices[i].Spec)
	}
	for i := range s.Routing {
		if spec, ok := s.Routing[i].Spec.(*gatewayv1.HTTPRouteSpec); ok {
			x.indexRoute(s.Routing[i].Ref(), &gatewayv1.HTTPRoute{Spec: *spec})
		}
	}
	x.references = slices.DeleteFunc(x.references, func(r reference) bool {
		return r.service.Namespace == s.Partial || snapshot.Find(s.Services, r.service) != nil
	})
}
