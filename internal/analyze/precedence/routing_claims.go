package precedence

import (
	"cmp"
	"fmt"
	"strings"

	k8snetworkingv1 "k8s.io/api/networking/v1"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// addRouting adds the claims of a Gateway API resource or an Ingress.
func (c *collector) addRouting(o *snapshot.Routing) {
	one := claim{owner: &o.Meta}
	switch spec := o.Spec.(type) {
	case *gatewayv1.GatewaySpec:
		if len(spec.Addresses) == 0 { // otherwise, it can share the pods of another Gateway
			one.selector = map[string]string{gatewayNameLabel: o.Name}
		}
		for _, l := range spec.Listeners {
			c.addListener(one, l.Protocol, l.Port, l.Hostname)
		}
	case *gatewayv1.ListenerSetSpec:
		one.selector = map[string]string{gatewayNameLabel: string(spec.ParentRef.Name)}
		for _, l := range spec.Listeners {
			c.addListener(one, l.Protocol, l.Port, l.Hostname)
		}
	case *gatewayv1.HTTPRouteSpec:
		one.isSorted = true
		for _, rule := range orZero(spec.Rules) {
			for _, match := range orZero(rule.Matches) {
				c.addRoute(withPath(one, match.Path), spec.ParentRefs, spec.Hostnames)
			}
		}
	case *gatewayv1.GRPCRouteSpec:
		c.addRoute(one, spec.ParentRefs, spec.Hostnames)
	case *gatewayv1.TLSRouteSpec:
		c.addRoute(one, spec.ParentRefs, spec.Hostnames)
	case *gatewayv1.TCPRouteSpec:
		c.addRoute(one, spec.ParentRefs, nil)
	case *gatewayv1.BackendTLSPolicySpec:
		for _, target := range spec.TargetRefs {
			one.topic = fmt.Sprint(o.Kind, "/", o.Namespace, "/", target.Name)
			c.add(one)
		}
	case *k8snetworkingv1.IngressSpec:
		c.addIngress(one, spec)
	}
}

const gatewayNameLabel = "gateway.networking.k8s.io/gateway-name"

func (c *collector) addListener(one claim, protocol gatewayv1.ProtocolType, port gatewayv1.PortNumber, host *gatewayv1.Hostname) {
	one.protocol = string(protocol)
	c.addServer(one, int(port), string(ptr.Deref(host, "*")))
}

func withPath(one claim, match *gatewayv1.HTTPPathMatch) claim {
	match = cmp.Or(match, &gatewayv1.HTTPPathMatch{})
	one.path = strings.ToLower(cmp.Or(strings.TrimSuffix(ptr.Deref(match.Value, ""), "/"), "/"))
	if one.path == "/" || ptr.Deref(match.Type, "") == gatewayv1.PathMatchRegularExpression {
		one.path = "/"
		one.isCatchAll = true
	}
	return one
}

func (c *collector) addRoute(one claim, parents []gatewayv1.ParentReference, hosts []gatewayv1.Hostname) {
	for _, parent := range parents {
		switch ptr.Deref(parent.Kind, "") {
		case "Service":
			one.topic = sidecarRoutes
			c.add(one, string(parent.Name)+"."+string(ptr.Deref(parent.Namespace, gatewayv1.Namespace(one.owner.Namespace))))
		case "ServiceEntry":
			one.topic = sidecarRoutes
			c.add(one)
		default:
			one.topic = gatewayRoutes
			for _, host := range orZero(hosts) {
				c.add(one, string(host))
			}
		}
	}
}

func (c *collector) addIngress(one claim, spec *k8snetworkingv1.IngressSpec) {
	one.topic = "Ingress " + ptr.Deref(spec.IngressClassName, "")
	one.isSorted = true
	for _, rule := range spec.Rules {
		for _, path := range cmp.Or(rule.HTTP, &k8snetworkingv1.HTTPIngressRuleValue{}).Paths {
			c.add(withPath(one, &gatewayv1.HTTPPathMatch{Value: &path.Path}), rule.Host)
		}
	}
}
