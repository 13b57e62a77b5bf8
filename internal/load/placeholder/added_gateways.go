package placeholder

import (
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// assumeAddedGateway returns a placeholder with the pods and ports of the manifest that the change adds.
// That manifest describes the Gateway better than any default. Package change reports the routes that it does not serve.
func (x *index) assumeAddedGateway(head *index, key snapshot.Key, routes []parent) []runtime.Object {
	at := slices.IndexFunc(head.gateways, func(g gateway) bool { return g.key == key })
	if at >= 0 {
		x.gateways = append(x.gateways, head.gateways[at])
	}
	if added := head.kubernetesGateways[key]; added != nil {
		g := &gatewayv1.Gateway{TypeMeta: added.TypeMeta, ObjectMeta: markedLike(added), Spec: *added.Spec.DeepCopy()}
		g.Spec.AllowedListeners = allListenerSets()
		return []runtime.Object{g}
	}
	at = slices.IndexFunc(head.objects, func(o load.Object) bool { return keyOf(o.Obj) == key }) // even if it has no pods
	if at < 0 {
		return nil
	}
	added, isIstio := head.objects[at].Obj.(*networkingv1.Gateway)
	if !isIstio {
		return nil
	}
	served := sets.New[string]()
	for _, p := range x.parents {
		if x.defined[p.gateway] {
			served.Insert(p.hosts...)
		}
	}
	g := &networkingv1.Gateway{TypeMeta: istioType("Gateway"), ObjectMeta: marked(key.Namespace, key.Name)}
	g.Spec.Selector = added.Spec.GetSelector()
	g.Spec.Servers = routedServers(&added.Spec, routes, served)
	return []runtime.Object{g}
}

func withoutNamespace(host string) string { return host[strings.Index(host, "/")+1:] }

// routedServers limits the servers of a Gateway to the hosts that already have routes, and that no Gateway in the input serves.
// The comparison must see the conflicts of the other hosts with the Gateways that select the same pods.
func routedServers(spec *networking.Gateway, routes []parent, served sets.Set[string]) (servers []*networking.Server) {
	type portHost struct {
		port uint32
		host string
	}
	isTaken := map[portHost]bool{}
	for _, s := range spec.DeepCopy().GetServers() {
		s.Hosts = slices.DeleteFunc(routedHosts(s, routes), func(host string) bool {
			return isTaken[portHost{s.GetPort().GetNumber(), host}] || served.Has(withoutNamespace(host))
		})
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
			served := withoutNamespace(entry)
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
func markedLike(obj metav1.Object) metav1.ObjectMeta {
	meta := marked(obj.GetNamespace(), obj.GetName())
	meta.Labels = union(obj.GetLabels(), meta.Labels)
	meta.Annotations = union(obj.GetAnnotations(), meta.Annotations)
	return meta
}

// markedCopy returns a placeholder for a workload.
func markedCopy(workload runtime.Object) runtime.Object {
	out := workload.DeepCopyObject()
	if obj, ok := out.(metav1.Object); ok {
		meta := markedLike(obj)
		obj.SetLabels(meta.Labels)
		obj.SetAnnotations(meta.Annotations)
	}
	pod := effect.PodTemplate(out)
	pod.Labels = union(pod.Labels, marked("", "").Labels)
	return out
}
