package dataplane

import (
	"cmp"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Exposure is how a Service can be reached. Each level includes the lower ones.
type Exposure int

// The levels of exposure.
const (
	ClusterOnly  Exposure = iota
	NodePort              // a port on each node
	LoadBalancer          // an external address of its own
)

// Exposure returns how clients can reach the Service.
func (s *Service) Exposure() Exposure {
	switch {
	case s.Spec.Type == corev1.ServiceTypeLoadBalancer, len(s.Spec.ExternalIPs) > 0:
		return LoadBalancer
	case s.Spec.Type == corev1.ServiceTypeNodePort:
		return NodePort
	}
	return ClusterOnly
}

// Entry is how an external client enters the cluster. The zero value is any Service that forwards
// the request's port to the source's gateway.
type Entry struct {
	Namespace, Service string
	Exposure           Exposure // the minimum that the client needs
	// PodAddress lets the client connect to the gateway's pod if no Service has the port.
	PodAddress bool
	// Cluster is the remote cluster of the Service, if the source has no gateway.
	Cluster string
	// IngressClass makes the request start at the Ingress rule that matches it. The fields above then describe
	// the backend that the client used to reach; see IngressRule.Request.
	IngressClass string
	Public       bool // that Ingress was internet-facing
	Conditional  bool // the request meets the conditions of that rule
}

// EntryPoint is a Service port that forwards to a gateway.
type EntryPoint struct {
	Entry
	Port, TargetPort int
}

// ingressHop brings the connection of an external client to a gateway or an exposed Service.
type ingressHop struct{}

func (h ingressHop) forward(n *Network, f *Flow) []branch {
	svc, flow, failure := h.route(n, f)
	var step Step
	if svc != nil {
		step.Object = svc.Ref()
	}
	switch {
	case failure == NotExposed && flow != nil:
		hidden := finish(step, failure)
		hidden[0].step.Outcome.Details = "the load balancer is internal"
		return hidden
	case failure == NotExposed && svc != nil && svc.Port(f.Request.Port) != nil && svc.Exposure() < f.Request.Entry.Exposure:
		hidden := finish(step, failure)
		hidden[0].step.Outcome.Details = "a Service of type " + string(cmp.Or(svc.Spec.Type, corev1.ServiceTypeClusterIP)) +
			" has no external address"
		if n.Inventory().HasForeignRoute(f.Request.Host, svc.Namespace, svc.Name) {
			hidden[0].step.Outcome = outcomeFor(ServiceNotInInput)
			hidden[0].step.Outcome.Details = foreignRouteDoubt
		}
		return hidden
	case failure != "":
		return finish(step, failure)
	case flow == nil:
		return n.balance(svc, f)
	}
	return proceed(step, NetworkPolicy, flow)
}

func (h ingressHop) inspect(n *Network, f *Flow, fp *Fingerprint) {
	svc, flow, failure := h.route(n, f)
	switch {
	case failure != "":
		fp.addText(string(failure))
		return
	case flow == nil:
		n.inspectService(svc, f.Request.Port, fp)
		return
	}
	if flow.Balanced != nil {
		b := *n.Balancer(f.At, flow.Balanced)
		b.Object = result.Ref{} // a moved line changes no request
		addValue(fp, b)
	}
	NetworkPolicy.inspect(n, flow, fp)
}

// route returns the flow to the source's gateway. The flow is nil if the Service selects other pods.
func (ingressHop) route(n *Network, f *Flow) (*Service, *Flow, Reason) {
	entry, port, gateway := f.Request.Entry, f.Request.Port, f.At
	toGateway := func(port int) *Flow { return f.to(netip.AddrPortFrom(gateway.Address, uint16(port))) }
	if gateway.IsGateway() {
		for _, point := range n.EntryPoints(gateway) {
			if point.Port == port && point.Exposure >= entry.Exposure && (entry.Service == "" || entry.Service == point.Service) {
				svc, flow := n.Service(point.Namespace, point.Service), toGateway(point.TargetPort)
				if balancer := n.Balancer(gateway, &point); balancer != nil {
					flow.Balanced = new(point)
					return svc, flow, balancer.forward(flow)
				}
				return svc, flow, ""
			}
		}
		if entry.PodAddress || entry.Service == "" && n.UsesPodAddress(gateway) {
			return nil, toGateway(port), ""
		}
	}
	svc := n.Service(entry.Namespace, entry.Service)
	failure := NotExposed
	if svc != nil && svc.Exposure() >= entry.Exposure && svc.Port(port) != nil {
		_, failure = n.backends(svc, port)
	}
	removed := f.Request.Source.Namespace != "" && !gateway.IsGateway()
	if removed && (failure != "" || !slices.ContainsFunc(n.Backends(svc), (*Pod).IsGateway)) {
		failure = NoGateway
	}
	return svc, nil, failure
}

// EntryPoints returns the Service ports that forward to a gateway.
func (n *Network) EntryPoints(gateway *Pod) []EntryPoint {
	x := n.In(gateway.Cluster).services()
	points, known := x.entryPoints[gateway]
	if known {
		return points
	}
	for _, svc := range x.byNamespace[gateway.Namespace] {
		if len(svc.Spec.Selector) == 0 || !snapshot.Selects(svc.Spec.Selector, gateway.Labels) {
			continue
		}
		for i := range svc.Spec.Ports {
			port := &svc.Spec.Ports[i]
			if target := TargetPort(port, gateway); target != 0 && svc.Port(int(port.Port)) == port {
				entry := Entry{Namespace: svc.Namespace, Service: svc.Name, Exposure: svc.Exposure()}
				points = append(points, EntryPoint{entry, int(port.Port), target})
			}
		}
	}
	for _, target := range gateway.proxy.Targets { // ServiceEntries, and Services without a selector
		if svc := target.Service; !svc.Kubernetes || !snapshot.Selects(svc.Selector, gateway.Labels) {
			points = append(points, EntryPoint{Entry{Namespace: svc.Namespace, Service: svc.ObjectName}, target.Port.Number, target.TargetPort})
		}
	}
	x.entryPoints[gateway] = points
	return points
}

// TargetPort resolves a Service port for a pod. It returns 0 for a name that no container has.
func TargetPort(port *corev1.ServicePort, pod *Pod) int {
	if port.TargetPort.Type == intstr.Int {
		return int(cmp.Or(port.TargetPort.IntVal, port.Port))
	}
	for _, declared := range pod.Ports {
		if declared.Name == port.TargetPort.StrVal {
			return declared.Port
		}
	}
	return pod.InjectedPort(port.TargetPort.StrVal)
}

// UsesPodAddress reports whether clients connect directly to a gateway's pod: it is on the host
// network, or the input has no Service for it.
func (n *Network) UsesPodAddress(gateway *Pod) bool {
	return gateway.HostNetwork || len(n.EntryPoints(gateway)) == 0 && n.IntendedService(gateway) == nil
}

// IntendedService returns a Service that appears to be meant for a gateway but selects no pod. It
// returns nil if the gateway is reachable in another way.
func (n *Network) IntendedService(gateway *Pod) *Service {
	if gateway.HostNetwork || len(n.EntryPoints(gateway)) > 0 {
		return nil
	}
	for _, svc := range n.In(gateway.Cluster).services().byNamespace[gateway.Namespace] {
		similar := svc.Name == gateway.Workload() || snapshot.NearLabels(gateway.Labels, svc.Spec.Selector) != nil
		if similar && len(svc.Spec.Selector) > 0 && len(svc.addressRecords()) == 0 {
			return svc
		}
	}
	return nil
}

// AsBackendProtocol returns a connection to a gateway's TCP route as an HTTP or gRPC request, if a backend of the route accepts
// nothing else. The gateway forwards the bytes of such a request. Any other request is returned unchanged.
func (n *Network) AsBackendProtocol(r Request) Request {
	if r.Scheme.IsHTTP() {
		return r
	}
	paths, _ := n.Trace(r) // an unknown client has no paths
	for i := range paths {
		port := paths[i].BackendPort()
		if port == nil || !port.Protocol.IsHTTP() || !paths[i].Outcome.Failed() {
			continue
		}
		switch {
		case r.Scheme == TCP:
			r.Scheme = SchemeOf(port.Protocol)
		case SchemeOf(port.Protocol) == GRPC:
			r.Scheme = GRPCS
		default:
			r.Scheme = HTTPS
		}
		break
	}
	return r
}
