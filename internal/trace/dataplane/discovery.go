package dataplane

import (
	"slices"
	"strings"

	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// UndiscoveredNamespace returns a namespace if the input shows that its labels match none of the discoverySelectors.
func (n *Network) UndiscoveredNamespace(view *mesh.View, name string) *snapshot.Namespace {
	if view.Selected(name) || len(view.Config.GetDiscoverySelectors()) == 0 || !n.Inventory().Declares(name) {
		return nil
	}
	return view.Namespaces[name]
}

// IstioParents returns the Gateways and Services to which Istio would attach a Gateway API route, if istiod read the route.
// Other implementations can serve its other parents.
func IstioParents(view *mesh.View, route *snapshot.Routing) (parents []snapshot.Key) {
	for _, ref := range ParentsOf(route) {
		key := snapshot.Key{
			Kind:      string(ptr.Deref(ref.Kind, "Gateway")),
			Namespace: string(ptr.Deref(ref.Namespace, gatewayv1.Namespace(route.Namespace))),
			Name:      string(ref.Name),
		}
		switch ns := view.Namespaces[key.Namespace]; key.Kind {
		case "Gateway":
			key.Kind = snapshot.GatewayKind
			if IsIstioGateway(view, snapshot.Find(view.Home.Snapshot.Routing, key)) {
				parents = append(parents, key)
			}
		case "Service":
			if ns != nil && (injection.Requested(ns.Labels) || snapshot.RequestsAmbient(ns.Labels, nil)) {
				parents = append(parents, key)
			}
		}
	}
	return parents
}

// IsIstioGateway reports whether an object, which can be nil, is a Gateway of one of Istio's classes. A placeholder has no known class.
func IsIstioGateway(view *mesh.View, object *snapshot.Routing) bool {
	if object == nil || object.Placeholder() {
		return false
	}
	spec, isGateway := object.Spec.(*gatewayv1.GatewaySpec)
	if !isGateway {
		return false
	}
	name := string(spec.GatewayClassName)
	for i := range view.Home.Snapshot.Routing {
		other := &view.Home.Snapshot.Routing[i]
		if class, isClass := other.Spec.(*gatewayv1.GatewayClassSpec); isClass && other.Name == name {
			return strings.HasPrefix(string(class.ControllerName), "istio.io/")
		}
	}
	return slices.Contains([]string{"istio", "istio-remote", "istio-east-west", snapshot.WaypointClass}, name)
}

// ParentsOf returns the parentRefs of a Gateway API route, or nil for another object.
func ParentsOf(object *snapshot.Routing) []gatewayv1.ParentReference {
	switch spec := object.Spec.(type) {
	case *gatewayv1.HTTPRouteSpec:
		return spec.ParentRefs
	case *gatewayv1.GRPCRouteSpec:
		return spec.ParentRefs
	case *gatewayv1.TLSRouteSpec:
		return spec.ParentRefs
	case *gatewayv1.TCPRouteSpec:
		return spec.ParentRefs
	}
	return nil
}
