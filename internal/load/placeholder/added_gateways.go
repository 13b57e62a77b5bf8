package placeholder

import (
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// assumeAddedGateway returns a placeholder with the pods and ports of the manifest that the change adds, or nil if it adds none.
// That manifest describes the Gateway better than any default. Package change reports the routes that it does not serve.
func (x *index) assumeAddedGateway(head *index, key snapshot.Key, routes []parent) runtime.Object {
	if added := head.kubernetesGateways[key]; added != nil {
		g := &gatewayv1.Gateway{TypeMeta: added.TypeMeta, ObjectMeta: markedLike(added), Spec: *added.Spec.DeepCopy()}
		g.Spec.AllowedListeners = allListenerSets()
		return g
	}
	at := slices.IndexFunc(head.gateways, func(g gateway) bool { return inventory.KeyOf(g.ref) == key })
	if at < 0 {
		return nil
	}
	added := head.gateways[at]
	g := &networkingv1.Gateway{TypeMeta: istioType("Gateway"), ObjectMeta: marked(key.Namespace, key.Name)}
	g.Spec.Selector = added.spec.GetSelector()
	g.Spec.Servers = routedServers(added.spec, routes)
	x.gateways = append(x.gateways, gateway{added.ref, &g.Spec})
	return g
}

// routedServers limits the servers of a Gateway to the hosts that already have routes. The other hosts are new,
// so the comparison must see their conflicts with the Gateways that select the same pods.
func routedServers(spec *networking.Gateway, routes []parent) (servers []*networking.Server) {
	type portHost struct {
		port uint32
		host string
	}
	isTaken := map[portHost]bool{}
	for _, s := range spec.DeepCopy().GetServers() {
		s.Hosts = slices.DeleteFunc(routedHosts(s, routes), func(host string) bool { return isTaken[portHost{s.GetPort().GetNumber(), host}] })
		for _, host := range s.Hosts {
			isTaken[portHost{s.GetPort().GetNumber(), host}] = true
		}
		if len(s.Hosts) > 0 {
			servers = append(servers, s)
		}
	}
	return servers
}

// routedHosts returns the hosts that a server has in common with the routes for its protocol, each with the server's namespace prefix.
func routedHosts(s *networking.Server, routes []parent) (hosts []string) {
	for _, route := range routes {
		if route.protocol != routeProtocol(s) {
			continue
		}
		for _, entry := range s.GetHosts() {
			served := entry[strings.Index(entry, "/")+1:]
			prefix := strings.TrimSuffix(entry, served)
			for _, routed := range route.hosts {
				if hostname.Within(routed, served) {
					hosts = append(hosts, prefix+routed)
				} else if hostname.Within(served, routed) {
					hosts = append(hosts, entry)
				}
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// routeProtocol returns the section of a VirtualService that a server uses.
func routeProtocol(s *networking.Server) string {
	protocol := strings.ToLower(s.GetPort().GetProtocol())
	isEncrypted := protocol == "https" || protocol == protocolTLS
	switch {
	case isEncrypted && s.GetTls().GetMode() == networking.ServerTLSSettings_PASSTHROUGH:
		return protocolTLS
	case strings.HasPrefix(protocol, protocolHTTP), strings.HasPrefix(protocol, protocolGRPC):
		return protocolHTTP
	}
	return protocolTCP
}

// markedLike keeps the labels and annotations, because istiod derives a Gateway's pods and Service from them.
func markedLike(g *gatewayv1.Gateway) metav1.ObjectMeta {
	meta := marked(g.Namespace, g.Name)
	meta.Labels = union(g.Labels, meta.Labels)
	meta.Annotations = union(g.Annotations, meta.Annotations)
	return meta
}
