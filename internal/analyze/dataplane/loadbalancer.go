package dataplane

import (
	"maps"
	"net/http"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/edge"
)

// Balancer is a cloud load balancer in front of one port of a gateway's Service.
type Balancer struct {
	edge.Listener
	Object result.Ref // the Service or Ingress that creates it
}

// RequiresTLS reports whether clients must use TLS. An Ingress can send the requests of both schemes to one Service port.
func (b *Balancer) RequiresTLS() bool {
	return b != nil && b.TerminatesTLS && b.Object.Kind == "Service"
}

// Balancers has the load balancer of each Service port, or nil for a port that clients connect to directly.
type Balancers map[servicePort]*Balancer

type servicePort struct {
	cluster, namespace, name string
	port                     int
}

func (p *EntryPoint) key(gateway *Pod) servicePort {
	return servicePort{gateway.Cluster, p.Namespace, p.Service, p.Port}
}

// Balancer returns the load balancer that the input shows in front of an entry point, or nil.
func (n *Network) Balancer(gateway *Pod, point *EntryPoint) *Balancer {
	b, known := n.balancers[point.key(gateway)]
	if !known {
		b = n.In(gateway.Cluster).findBalancer(point)
		n.balancers[point.key(gateway)] = b
	}
	return b
}

func (n *Network) findBalancer(point *EntryPoint) *Balancer {
	svc := n.Service(point.Namespace, point.Service)
	if svc == nil || svc.Port(point.Port) == nil || n.Mesh.Snapshot.In(n.cluster).EdgeAnnotationsUnread {
		return nil
	}
	port := edge.Port{ServicePort: svc.Port(point.Port), Service: svc.Annotations, Class: ptr.Deref(svc.Spec.LoadBalancerClass, "")}
	if l := edge.ServiceListener(port); l.Product != "" && svc.Spec.Type == corev1.ServiceTypeLoadBalancer {
		return &Balancer{l, svc.Ref()}
	}
	for _, route := range n.ingressRoutes() {
		if route.port.ServicePort != port.ServicePort || svc.Exposure() == LoadBalancer { // clients can also bypass the Ingress
			continue
		}
		if l := edge.IngressListener(route.port); l.Product != "" {
			return &Balancer{l, route.ingress.Ref()}
		}
	}
	return nil
}

// forward changes a connection as the load balancer does. It returns false if the load balancer closes the connection.
// A request that has forwarding headers, or is plaintext on a port such as 443, is taken to describe what the gateway receives.
func (b *Balancer) forward(f *Flow) bool {
	client, scheme := f.Source.Addr(), HTTP
	if len(f.TLS) > 0 {
		scheme = HTTPS
	} else if b.RequiresTLS() && f.Request.Port%1000 != 443 {
		return false
	}
	if b.Reencrypts {
		f.TLS = []calls.TLS{{}}
	} else if b.TerminatesTLS {
		f.TLS = nil
	}
	if f.FromProxy = true; b.ProxyProtocol {
		f.ProxyHeader = &calls.ProxyHeader{Client: client}
	}
	if b.HTTP {
		header := http.Header{"X-Forwarded-For": {client.String()}, "X-Forwarded-Proto": {string(scheme)}}
		maps.Copy(header, f.Header)
		f.Header = header
	}
	// The load balancer's own address is private and unknown, so any private address can stand for it.
	if (b.HTTP || b.ProxyProtocol) && !b.KeepsSource && client.IsValid() && !client.IsPrivate() {
		f.Source = netip.AddrPortFrom(calls.Caller, clientPort)
	}
	return true
}

// BalancerMismatch describes why a gateway accepts no connection from the load balancer of an entry point, or returns "".
func (n *Network) BalancerMismatch(gateway *Pod, point *EntryPoint) (text string) {
	b := n.Balancer(gateway, point)
	if b == nil {
		return ""
	}
	for chain := range n.Analyzer.ChainMatches(n.Envoy(gateway, calls.Direct)) {
		switch {
		case int(chain.Address.Port()) != point.TargetPort:
			continue
		case b.ProxyProtocol && !chain.AcceptsProxyProtocol && (chain.HTTP || chain.TLS):
			text = "sends the PROXY protocol, but the gateway does not expect it. Set gatewayTopology.proxyProtocol on the gateway"
		case !b.ProxyProtocol && chain.RequiresProxyProtocol:
			text = "does not send the PROXY protocol, but the gateway requires it. Turn it on for both or for neither"
		case b.TerminatesTLS && !b.Reencrypts && chain.TLS:
			text = "terminates TLS and sends plaintext, but the Gateway server expects TLS. Use the same protocol for both"
		case b.Reencrypts && !chain.TLS && chain.HTTP:
			text = "opens a new TLS connection, but the Gateway server expects plaintext. Use the same protocol for both"
		case b.Reencrypts && len(chain.ServerNames) > 0:
			text = `terminates TLS and sends no SNI, which the Gateway server needs to match its hosts. Set the server's hosts to "*"`
		case b.Reencrypts && chain.ClientCertificate:
			text = "terminates TLS, so the client certificate that the Gateway server requires does not reach it"
		default:
			return ""
		}
		text = "the " + b.Product + " load balancer " + text
	}
	return text
}

// GatewayEntryPoints yields the entry points of each gateway workload.
func (n *Network) GatewayEntryPoints(yield func(*Pod, *EntryPoint) bool) {
	for _, pod := range n.Pods() {
		if !pod.IsGateway() || n.Pod(Source{Namespace: pod.Namespace, Workload: pod.Workload(), Cluster: pod.Cluster}) != pod {
			continue
		}
		for _, point := range n.EntryPoints(pod) {
			if !yield(pod, &point) {
				return
			}
		}
	}
}

// CompareBalancers prepares two revisions for tracing, and returns the load balancers that both now ignore.
// One that cannot connect in either revision is probably configured elsewhere, and would hide every change behind it.
func CompareBalancers(base, head *Network) (ignored Balancers, gaps []result.Gap) {
	ignored = Balancers{}
	mismatched := map[servicePort]bool{}
	for _, n := range []*Network{base, head} {
		for gateway, point := range n.GatewayEntryPoints {
			key, mismatch := point.key(gateway), n.BalancerMismatch(gateway, point)
			switch old := base.balancers[key]; {
			case base.Mesh.Snapshot.In(key.cluster).EdgeAnnotationsUnread, head.Mesh.Snapshot.In(key.cluster).EdgeAnnotationsUnread:
				ignored[key] = nil
			case n == base:
				mismatched[key] = mismatch != ""
			case mismatched[key] && mismatch != "":
				ignored[key], gaps = nil, append(gaps, result.Gap{Kind: result.Assumed, Object: n.balancers[key].Object,
					Text: "requests are assumed to reach the gateway, although both before and after the change " + mismatch})
			case old != nil && old.ProxyProtocol && n.balancers[key] == nil: // the change removes the provider's last annotation
				n.balancers[key] = &Balancer{edge.Listener{Product: old.Product}, old.Object}
			}
		}
	}
	base.OverrideBalancers(ignored)
	head.OverrideBalancers(ignored)
	return ignored, gaps
}

// OverrideBalancers replaces the load balancers of some ports.
func (n *Network) OverrideBalancers(overrides Balancers) { maps.Copy(n.balancers, overrides) }
