package complete

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

// routeLabels returns, by namespace, the labels with which the Gateways in the input accept the namespace's routes.
// They are the assumed labels of a namespace without a manifest, because someone would have noticed a route that never attached.
// In a comparison, the first revision with routes in the namespace decides, so that a new selector can still detach them.
func (c *completer) routeLabels() map[string]map[string]string {
	gateways := map[target]*gatewayv1.Gateway{}
	parents := map[string][]gatewayv1.ParentReference{}
	for _, o := range c.read.Objects {
		switch obj := o.Obj.(type) {
		case *gatewayv1.Gateway:
			gateways[target{"Gateway", obj.Namespace, obj.Name}] = obj
		case *gatewayv1.HTTPRoute:
			parents[obj.Namespace] = append(parents[obj.Namespace], obj.Spec.ParentRefs...)
		case *gatewayv1.GRPCRoute:
			parents[obj.Namespace] = append(parents[obj.Namespace], obj.Spec.ParentRefs...)
		case *gatewayv1.TLSRoute:
			parents[obj.Namespace] = append(parents[obj.Namespace], obj.Spec.ParentRefs...)
		case *gatewayv1.TCPRoute:
			parents[obj.Namespace] = append(parents[obj.Namespace], obj.Spec.ParentRefs...)
		}
	}
	for namespace, refs := range parents {
		if c.assigned.routeLabels[namespace] != nil {
			continue
		}
		labels := map[string]string{}
		slices.SortStableFunc(refs, func(a, b gatewayv1.ParentReference) int { return cmp.Compare(a.Name, b.Name) })
		for _, ref := range refs {
			parent := target{string(ptr.Deref(ref.Kind, "Gateway")), namespace, string(ref.Name)}
			if ref.Namespace != nil {
				parent.namespace = string(*ref.Namespace)
			}
			if gateway := gateways[parent]; gateway != nil {
				maps.Copy(labels, requiredLabels(gateway, ref.SectionName))
			}
		}
		c.assigned.routeLabels[namespace] = labels
	}
	return c.assigned.routeLabels
}

// requiredLabels omits Istio's own labels, because they would also decide about injection.
func requiredLabels(gateway *gatewayv1.Gateway, section *gatewayv1.SectionName) map[string]string {
	labels := map[string]string{}
	for _, listener := range gateway.Spec.Listeners {
		allowed := ptr.Deref(ptr.Deref(listener.AllowedRoutes, gatewayv1.AllowedRoutes{}).Namespaces, gatewayv1.RouteNamespaces{})
		if ptr.Deref(section, listener.Name) == listener.Name && allowed.Selector != nil {
			maps.Copy(labels, matchingLabels(allowed.Selector))
		}
	}
	maps.DeleteFunc(labels, func(key, _ string) bool { return key == "istio-injection" || strings.HasPrefix(key, "istio.io/") })
	return labels
}
