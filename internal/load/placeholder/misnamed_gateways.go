package placeholder

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// acceptingGateway finds a Gateway in the input that accepts the host of a route to a missing one, in case the route was meant for it.
// It can return nil.
func (x *index) acceptingGateway(named snapshot.Key) *result.MisnamedGateway {
	routes := slices.DeleteFunc(slices.Clone(x.parents), func(route parent) bool { return route.gateway != named })
	find := x.acceptingServer
	if named.Kind == snapshot.GatewayKind {
		find = x.acceptingListener
	}
	likelier, host := find(routes)
	namesBoth := func(route parent) bool {
		return slices.ContainsFunc(x.parents, func(other parent) bool { return other.from == route.from && other.gateway == likelier })
	}
	routes = slices.DeleteFunc(routes, namesBoth)
	if host == "" || len(routes) == 0 {
		return nil
	}
	m := &result.MisnamedGateway{
		Named:    result.Ref{Kind: "Gateway", Namespace: named.Namespace, Name: named.Name},
		Likelier: result.Ref{Kind: "Gateway", Namespace: likelier.Namespace, Name: likelier.Name}, Host: host,
	}
	for _, route := range routes {
		m.Routes = append(m.Routes, route.from)
	}
	return m
}

// acceptingServer returns the first Istio Gateway that accepts a host of some VirtualServices, and that host. It can be empty.
func (x *index) acceptingServer(routes []parent) (gateway snapshot.Key, host string) {
	for _, g := range x.gateways {
		for _, s := range g.spec.GetServers() {
			if hosts := routedHosts(s, routes); g.ref.Kind == "Gateway" && len(hosts) > 0 {
				return g.key, withoutNamespace(hosts[0])
			}
		}
	}
	return snapshot.Key{}, ""
}

// acceptingListener is like acceptingServer, for the Gateway API.
func (x *index) acceptingListener(routes []parent) (gateway snapshot.Key, host string) {
	hosts := declaredHosts(x.files)
	byName := func(a, b snapshot.Key) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	}
	for _, key := range slices.SortedFunc(maps.Keys(x.kubernetesGateways), byName) {
		for _, listener := range x.kubernetesGateways[key].Spec.Listeners {
			served := string(ptr.Deref(listener.Hostname, "*"))
			for _, route := range routes {
				routed := hosts[inventory.KeyOf(route.from)]
				i := slices.IndexFunc(routed, func(host string) bool { return hostname.Within(host, served) })
				if i >= 0 && x.mayAttach(route, key.Namespace, &listener) {
					return key, routed[i]
				}
			}
		}
	}
	return snapshot.Key{}, ""
}

// mayAttach reports whether a listener of a Gateway in some namespace allows a route's protocol and namespace.
func (x *index) mayAttach(route parent, namespace string, listener *gatewayv1.Listener) bool {
	protocols := []gatewayv1.ProtocolType{gatewayv1.HTTPProtocolType, gatewayv1.HTTPSProtocolType}
	if route.protocol == protocolTLS {
		protocols = []gatewayv1.ProtocolType{gatewayv1.TLSProtocolType}
	}
	if !slices.Contains(protocols, listener.Protocol) {
		return false
	}
	allowed := ptr.Deref(ptr.Deref(listener.AllowedRoutes, gatewayv1.AllowedRoutes{}).Namespaces, gatewayv1.RouteNamespaces{})
	from := ptr.Deref(allowed.From, gatewayv1.NamespacesFromSame)
	if from == gatewayv1.NamespacesFromSelector {
		selector, err := metav1.LabelSelectorAsSelector(allowed.Selector)
		own := map[string]string{corev1.LabelMetadataName: route.from.Namespace}
		if declared := x.namespaces[route.from.Namespace]; declared != nil {
			maps.Copy(own, declared.Labels)
		}
		return err == nil && selector.Matches(labels.Set(own))
	}
	return from == gatewayv1.NamespacesFromAll || route.from.Namespace == namespace
}
