package coverage

import (
	"cmp"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	corev1 "k8s.io/api/core/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkUntracedRoutes reports the changed routes that no simulated proxy has, although a real one might.
func (c *Comparison) checkUntracedRoutes() {
	changesSpec := func(f result.FieldChange) bool { return strings.HasPrefix(f.Path, "spec") }
	for i := range c.edits {
		in := &c.edits[i]
		if in.Base.IsZero() {
			c.checkNewDelegate(in.Head)
		}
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
		if lacksRoot(base, key) && !hasRoot(head, key) && !c.keepsDelegatedRequests(in) {
			c.gaps.Block("root-missing", in.Ref(),
				effect.Problem("the change edits or removes this delegate VirtualService, but its root is not in the input.").
					Next("Add the root VirtualService "+effect.ToInput+", or use --on with a cluster snapshot."))
		}
	}
}

// checkNewDelegate reports a new delegate that cannot work with any root. It is no definite failure, because no root might use it.
func (c *Comparison) checkNewDelegate(ref result.Ref) {
	if !lacksRoot(c.Head.Mesh.Snapshot.In(ref.Cluster), keyOf(ref)) {
		return
	}
	if to := missingPortOf(c.Head, ref); to != nil {
		c.gaps.Block("root-missing", ref,
			effect.Problem("this delegate VirtualService routes to port %d of %s, but the Service has no such port.",
				to.GetPort().GetNumber(), to.GetHost()).
				Explain("Its root is not in the input.").
				Next("Correct the port. To check the requests, add the root VirtualService "+effect.ToInput+"."))
	}
}

// missingPortOf returns a destination of a VirtualService whose Service is in the input, but lacks the port. Otherwise, it returns nil.
func missingPortOf(n *dataplane.Network, ref result.Ref) *networking.Destination {
	s := n.Mesh.Snapshot.In(ref.Cluster)
	vs := snapshot.Find(s.VirtualServices, keyOf(ref))
	if vs == nil {
		return nil
	}
	for _, route := range vs.Spec.GetHttp() {
		for _, target := range route.GetRoute() {
			to := target.GetDestination()
			name, namespace, _ := strings.Cut(strings.TrimSuffix(to.GetHost(), ".svc."+s.ClusterDomain()), ".")
			service := snapshot.Find(s.Services, snapshot.Key{Kind: "Service", Namespace: cmp.Or(namespace, ref.Namespace), Name: name})
			isUsed := target.GetWeight() > 0 || len(route.GetRoute()) == 1
			if !isUsed || to.GetPort() == nil || service == nil || service.Placeholder() || service.Spec == nil || len(service.Spec.Ports) == 0 {
				continue
			}
			isPort := func(port corev1.ServicePort) bool { return int64(port.Port) == int64(to.GetPort().GetNumber()) }
			if !slices.ContainsFunc(service.Spec.Ports, isPort) {
				return to
			}
		}
	}
	return nil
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
