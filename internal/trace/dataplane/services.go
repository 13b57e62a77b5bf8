package dataplane

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// Service is a Kubernetes Service with its EndpointSlices. istiod does not have to see it.
type Service struct {
	*snapshot.Config[*corev1.ServiceSpec]
	ClusterIPs []netip.Addr

	slices     []*snapshot.EndpointSlice
	backends   map[int][]replicaGroup // by Service port; see Network.backends
	topologies map[int]*topology      // by Service port; see Network.kubeProxyTopology
	records    []calls.Endpoint       // see Service.addressRecords
	record     []calls.Endpoint       // see Service.clusterIPRecord
}

// clusterIPRecord returns the read-only DNS record for one of the cluster IPs.
func (s *Service) clusterIPRecord(i int) []calls.Endpoint {
	if s.record == nil || s.record[0].Address.Addr() != s.ClusterIPs[i] {
		s.record = recordFor(s.ClusterIPs[i])
	}
	return s.record
}

// Headless reports whether the Service's name resolves to the addresses of its pods.
func (s *Service) Headless() bool { return s.Spec.ClusterIP == corev1.ClusterIPNone && !s.IsAlias() }

// IsAlias reports whether the Service has the type ExternalName.
func (s *Service) IsAlias() bool { return s.Spec.Type == corev1.ServiceTypeExternalName }

// Port returns the TCP port with a number, or nil.
func (s *Service) Port(number int) *corev1.ServicePort {
	for i := range s.Spec.Ports {
		if port := &s.Spec.Ports[i]; int(port.Port) == number && cmp.Or(port.Protocol, corev1.ProtocolTCP) == corev1.ProtocolTCP {
			return port
		}
	}
	return nil
}

// endpoints returns the ready endpoints of a port.
func (s *Service) endpoints(port *corev1.ServicePort) (ready []calls.Endpoint) {
	for _, slice := range s.slices {
		if i := slices.IndexFunc(slice.Ports, func(p snapshot.SlicePort) bool { return p.Name == port.Name }); i >= 0 {
			ready = s.appendReady(ready, slice, slice.Ports[i].Port)
		}
	}
	return ready
}

// addressRecords returns the ready endpoints as DNS publishes them: with host names, without ports.
func (s *Service) addressRecords() []calls.Endpoint {
	if s.records == nil {
		for _, slice := range s.slices {
			s.records = s.appendReady(s.records, slice, 0)
		}
	}
	return s.records
}

func (s *Service) appendReady(list []calls.Endpoint, slice *snapshot.EndpointSlice, port int) []calls.Endpoint {
	list = slices.Grow(list, len(slice.Endpoints))
	for i := range slice.Endpoints {
		if e := &slice.Endpoints[i]; e.Ready == nil || *e.Ready || s.Spec.PublishNotReadyAddresses {
			list = append(list, calls.Endpoint{Address: netip.AddrPortFrom(FirstAddress(e.Addresses), uint16(port)), Name: e.Hostname})
		}
	}
	return list
}

type serviceIndex struct {
	all         []*Service
	byName      map[objectName]*Service
	byAddress   map[netip.Addr]*Service
	byNamespace map[string][]*Service
	namespaces  map[string]bool
	assumedPods map[netip.Addr]netpol.Peer // by the address of a placeholder endpoint

	placements   placementCache
	untranslated map[netip.AddrPort]bool        // see Network.untranslatedPorts
	machines     map[netip.Addr]*VirtualMachine // see Network.MachineAt
	ingressRules []*IngressRule                 // see Network.IngressRules
	canaryRules  []*IngressRule
	entryPoints  map[*Pod][]EntryPoint // see Network.EntryPoints
}

func indexServices(snap *snapshot.Snapshot) *serviceIndex {
	x := &serviceIndex{
		byName: map[objectName]*Service{}, byAddress: map[netip.Addr]*Service{}, byNamespace: map[string][]*Service{},
		namespaces: map[string]bool{}, entryPoints: map[*Pod][]EntryPoint{}, assumedPods: map[netip.Addr]netpol.Peer{},
	}
	for i := range snap.Namespaces {
		x.namespaces[snap.Namespaces[i].Name] = true
	}
	for i := range snap.Services {
		svc := &Service{Config: &snap.Services[i]}
		if svc.Spec == nil {
			continue
		}
		for _, ip := range append([]string{svc.Spec.ClusterIP}, svc.Spec.ClusterIPs...) {
			if address, err := netip.ParseAddr(ip); err == nil && x.byAddress[address] != svc {
				svc.ClusterIPs, x.byAddress[address] = append(svc.ClusterIPs, address), svc
			}
		}
		x.all, x.byNamespace[svc.Namespace] = append(x.all, svc), append(x.byNamespace[svc.Namespace], svc)
		x.byName[objectName{svc.Namespace, svc.Name}], x.namespaces[svc.Namespace] = svc, true
	}
	for i := range snap.Slices {
		if svc := x.byName[objectName{snap.Slices[i].Namespace, snap.Slices[i].Service}]; svc != nil {
			svc.slices = append(svc.slices, &snap.Slices[i])
		}
	}
	for i := range snap.WorkloadEntries {
		if entry := &snap.WorkloadEntries[i]; entry.Placeholder() {
			x.addAssumedPod(entry)
		}
	}
	return x
}

// addAssumedPod indexes a placeholder endpoint, whose name is SERVICE or SERVICE.SUBSET.
func (x *serviceIndex) addAssumedPod(entry *snapshot.Config[*networking.WorkloadEntry]) {
	name, _, isSubset := strings.Cut(entry.Name, ".")
	svc := x.byName[objectName{entry.Namespace, name}]
	address, err := netip.ParseAddr(entry.Spec.GetAddress())
	if svc == nil || err != nil {
		return
	}
	if !isSubset {
		svc.addPlaceholder(entry.Spec.GetAddress())
	}
	hasNamedTarget := slices.ContainsFunc(svc.Spec.Ports, func(port corev1.ServicePort) bool { return port.TargetPort.StrVal != "" })
	peer := netpol.AssumedPod(svc.Namespace, svc.Name, entry.Spec.GetLabels())
	peer.UnknownIngress = true
	peer.UnknownPort = svc.Placeholder() || hasNamedTarget
	x.assumedPods[address] = peer
}

// addPlaceholder adds the WorkloadEntry that stands for the Service's unknown pods, which kube-proxy and DNS also know.
func (s *Service) addPlaceholder(address string) {
	slice := &snapshot.EndpointSlice{Assumed: true, Endpoints: []snapshot.SliceEndpoint{{Addresses: []string{address}}}}
	for _, port := range s.Spec.Ports {
		slice.Ports = append(slice.Ports, snapshot.SlicePort{Name: port.Name, Port: int(cmp.Or(port.TargetPort.IntVal, port.Port))})
	}
	s.slices = append(s.slices, slice)
}

// Services returns all Kubernetes Services, sorted by cluster, namespace and name.
func (n *Network) Services() []*Service {
	all := slices.Clip(n.clusters[0].services().all)
	for _, c := range n.clusters[1:] {
		all = append(all, c.services().all...)
	}
	return all
}

// ServicesIn is like Services, for one namespace.
func (n *Network) ServicesIn(namespace string) (list []*Service) {
	for _, c := range n.clusters {
		list = append(list, c.services().byNamespace[namespace]...)
	}
	return list
}

// Service returns a Kubernetes Service of the Network's own cluster, or nil.
func (n *Network) Service(namespace, name string) *Service {
	return n.services().byName[objectName{namespace, name}]
}

// Backends returns one pod for each group of replicas behind a Service.
func (n *Network) Backends(svc *Service) (pods []*Pod) {
	n = n.In(svc.Cluster)
	for _, group := range n.groupReplicas(svc.addressRecords()) {
		if pod := n.pods().byAddress[group.endpoint.Address.Addr()]; pod != nil {
			pods = append(pods, pod)
		}
	}
	return pods
}
