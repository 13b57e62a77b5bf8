package dataplane

import (
	"maps"
	"net/http"
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Balancer is a cloud load balancer in front of one port of a gateway's Service.
type Balancer struct {
	edge.Listener
	Object result.Ref // the Service or Ingress that creates it

	HidesClient bool // traced connections lose the client's address
	closed      bool // it is no longer internet-facing
}

// RequiresTLS reports whether clients must use TLS. An Ingress can send the requests of both schemes to one Service port.
func (b *Balancer) RequiresTLS() bool {
	return b != nil && b.TerminatesTLS && b.Object.Kind == "Service"
}

// forwardsAddress reports whether the client's address arrives in a header.
func (b *Balancer) forwardsAddress() bool { return b.HTTP || b.ProxyProtocol }

type balancerCache struct {
	byPort map[servicePort]*Balancer // nil for a port that clients connect to directly
	edits  Balancers
}

type servicePort struct {
	cluster, namespace, name string
	port                     int
}

func (p *EntryPoint) key(gateway *Pod) servicePort {
	return servicePort{gateway.Cluster, p.Namespace, p.Service, p.Port}
}

// Balancer returns the load balancer that the input shows in front of an entry point, or nil.
func (n *Network) Balancer(gateway *Pod, point *EntryPoint) *Balancer {
	b, known := n.balancers.byPort[point.key(gateway)]
	if !known {
		b = n.findBalancer(gateway, point)
		if edit, compared := n.balancers.edits[point.key(gateway)]; compared {
			b = edit.apply(b)
		} else if b != nil && b.Product == "" {
			b = nil
		}
		if b != nil {
			b.ProxyProtocol = n.sendsProxyHeader(b, gateway, point)
		}
		n.balancers.byPort[point.key(gateway)] = b
	}
	return b
}

// findBalancer also returns a load balancer of an unknown provider.
func (n *Network) findBalancer(gateway *Pod, point *EntryPoint) (b *Balancer) {
	local := n.In(gateway.Cluster)
	svc := local.Service(point.Namespace, point.Service)
	if svc == nil || svc.Port(point.Port) == nil || n.Mesh.Snapshot.In(gateway.Cluster).EdgeAnnotationsUnread {
		return nil
	}
	for _, rule := range local.IngressRules() {
		if rule.port != svc.Port(point.Port) || svc.Exposure() == LoadBalancer { // clients can also bypass the Ingress
			continue
		}
		if l := rule.listener; l.Product != "" && (b == nil || l.Scheme < b.Scheme) {
			b = &Balancer{Listener: l, Object: rule.Object, HidesClient: true}
		}
	}
	if b != nil || svc.Exposure() == ClusterOnly {
		return b
	}
	l := svc.Listener(svc.Port(point.Port))
	return &Balancer{Listener: l, Object: svc.Ref(), HidesClient: l.Source == edge.FromBalancer}
}

// Listener returns how connections from outside the cluster arrive at a port.
func (s *Service) Listener(port *corev1.ServicePort) edge.Listener {
	p := edge.Port{ServicePort: port, Local: s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal}
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer {
		p.Service, p.Class = s.Annotations, ptr.Deref(s.Spec.LoadBalancerClass, "")
	}
	return edge.ServiceListener(p)
}

// sendsProxyHeader assumes that the load balancer of an unknown provider does what the gateway expects.
func (n *Network) sendsProxyHeader(b *Balancer, gateway *Pod, point *EntryPoint) bool {
	if b.Product == "" {
		for chain := range n.Analyzer.ChainMatches(n.Envoy(gateway, calls.Direct)) {
			if int(chain.Address.Port()) == point.TargetPort {
				return chain.AcceptsProxyProtocol
			}
		}
	}
	return b.ProxyProtocol
}

func trustedProxies(gateway *Pod) int {
	return int(gateway.proxy.Config.GetGatewayTopology().GetNumTrustedProxies())
}

// forward changes a connection as the load balancer does, or returns why the connection fails.
// A request that has forwarding headers, or is plaintext on a port such as 443, is taken to describe what the gateway receives.
func (b *Balancer) forward(f *Flow) Reason {
	client, scheme := f.Source.Addr(), HTTP
	if b.closed && !client.IsPrivate() {
		return NotExposed
	}
	if len(f.TLS) > 0 {
		scheme = HTTPS
	} else if b.RequiresTLS() && f.Request.Port%1000 != 443 {
		return BalancerRequiresTLS
	}
	if b.Reencrypts {
		f.TLS = []calls.TLS{{}}
	} else if b.TerminatesTLS {
		f.TLS = nil
	}
	if f.FromProxy = true; b.ProxyProtocol {
		f.ProxyHeader = &calls.ProxyHeader{Client: client}
	}
	// The address of the load balancer or node is private and unknown, so any private address can stand for it.
	hides, header := b.HidesClient && client.IsValid() && !client.IsPrivate(), http.Header{}
	if b.HTTP {
		header = http.Header{"X-Forwarded-For": {client.String()}, "X-Forwarded-Proto": {string(scheme)}}
	} else if hides && trustedProxies(f.At) > 0 { // proxies outside the input, such as a CDN, report the address
		header.Set("X-Forwarded-For", client.String()+strings.Repeat(","+calls.Caller.String(), min(trustedProxies(f.At), maxTrustedProxies)-1))
	}
	maps.Copy(header, f.Header)
	if f.Header = header; hides {
		f.Source = netip.AddrPortFrom(calls.Caller, clientPort)
	}
	return ""
}

// maxTrustedProxies limits the size of a synthesized X-Forwarded-For header.
const maxTrustedProxies = 100

// BalancerMismatch describes why a gateway accepts no connection from the load balancer of an entry point, or returns "".
func (n *Network) BalancerMismatch(gateway *Pod, point *EntryPoint) (text string) {
	b := n.Balancer(gateway, point)
	if b == nil || b.Product == "" {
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
