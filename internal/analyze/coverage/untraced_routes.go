package coverage

import (
	"cmp"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkUntracedRoutes reports the edited and removed routes that no simulated proxy has, although a real one might.
func (c *Comparison) checkUntracedRoutes() {
	changesSpec := func(f result.FieldChange) bool { return strings.HasPrefix(f.Path, "spec") }
	for i := range c.edits {
		in := &c.edits[i]
		if in.Base.IsZero() || !in.Head.IsZero() && !slices.ContainsFunc(in.Fields, changesSpec) {
			continue
		}
		base, head := c.Base.Mesh.Snapshot.In(in.Base.Cluster), c.Head.Mesh.Snapshot.In(in.Base.Cluster)
		key := keyOf(in.Base)
		if gateway, isFound := c.unmodeledGatewayOf(base, key); isFound {
			c.gaps.Block("gateway-not-modeled", in.Ref(),
				effect.Problem("the change affects Gateway %s/%s, but mesh-audit cannot predict the configuration of its class.",
					gateway.Namespace, gateway.Name).
					Next("Test the change with real requests."))
		}
		if lacksRoot(base, key) && !hasRoot(head, key) {
			c.gaps.Block("root-missing", in.Ref(),
				effect.Problem("the change edits or removes this delegate VirtualService, but its root is not in the input.").
					Next("Add the root VirtualService "+effect.ToInput+", or use --on with a cluster snapshot."))
		}
	}
}

// unmodeledGatewayOf follows a Gateway API route or a ListenerSet to its Gateways. A Gateway leads to itself.
func (c *Comparison) unmodeledGatewayOf(base *snapshot.Snapshot, key snapshot.Key) (gateway snapshot.Key, isFound bool) {
	object := snapshot.Find(base.Routing, key)
	if object == nil {
		return key, false
	}
	parents := dataplane.ParentsOf(object)
	switch spec := object.Spec.(type) {
	case *gatewayv1.GatewaySpec:
		return key, slices.ContainsFunc(c.Base.Mesh.Gaps, func(g result.Gap) bool {
			return g.Kind == result.Unmodelled && g.All && keyOf(g.Object) == key
		})
	case *gatewayv1.ListenerSetSpec:
		parents = []gatewayv1.ParentReference{{Name: spec.ParentRef.Name, Namespace: spec.ParentRef.Namespace}}
	}
	for _, ref := range parents {
		parent := snapshot.Key{Kind: snapshot.GatewayKind, Namespace: key.Namespace, Name: string(ref.Name)}
		if ref.Namespace != nil {
			parent.Namespace = string(*ref.Namespace)
		}
		if ref.Kind != nil && *ref.Kind == "ListenerSet" {
			parent.Kind = "ListenerSet"
		} else if ref.Kind != nil && *ref.Kind != "Gateway" {
			continue
		}
		if gateway, isFound = c.unmodeledGatewayOf(base, parent); isFound {
			break
		}
	}
	return gateway, isFound
}

// lacksRoot reports a delegate VirtualService whose root might be in another repository.
func lacksRoot(s *snapshot.Snapshot, key snapshot.Key) bool {
	vs := snapshot.Find(s.VirtualServices, key)
	return vs != nil && len(vs.Spec.GetHosts()) == 0 && !s.Whole() && !hasRoot(s, key)
}

func hasRoot(s *snapshot.Snapshot, delegate snapshot.Key) bool {
	return slices.ContainsFunc(s.VirtualServices, func(root snapshot.Config[*networking.VirtualService]) bool {
		return slices.ContainsFunc(root.Spec.GetHttp(), func(route *networking.HTTPRoute) bool {
			to := route.GetDelegate()
			return to.GetName() == delegate.Name && cmp.Or(to.GetNamespace(), root.Namespace) == delegate.Namespace
		})
	})
}
