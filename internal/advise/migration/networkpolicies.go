package migration

import (
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/load/generated"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// NetworkPolicies add up, so the plan leaves the existing ones alone and adds policies for the new paths.
// A new policy selects only waypoints, or pods that are already isolated in its direction.

const (
	ingress = networkingv1.PolicyTypeIngress
	egress  = networkingv1.PolicyTypeEgress
)

type (
	networkPeer = networkingv1.NetworkPolicyPeer
	networkPort = networkingv1.NetworkPolicyPort
	ingressRule = networkingv1.NetworkPolicyIngressRule
	egressRule  = networkingv1.NetworkPolicyEgressRule
)

var hbonePorts = []networkPort{portOf(corev1.ProtocolTCP, mesh.HBONEPort)}

// proxyStatusPorts serve a waypoint's metrics and readiness.
var proxyStatusPorts = []networkPort{
	portOf(corev1.ProtocolTCP, 15020), portOf(corev1.ProtocolTCP, 15021), portOf(corev1.ProtocolTCP, 15090),
}

func portOf(protocol corev1.Protocol, number int) networkPort {
	return networkPort{Protocol: &protocol, Port: new(intstr.FromInt(number))}
}

func podsIn(namespace string, selector map[string]string) networkPeer {
	return networkPeer{
		NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: namespace}},
		PodSelector:       &metav1.LabelSelector{MatchLabels: selector},
	}
}

func waypointPods(key snapshot.Key) networkPeer {
	return podsIn(key.Namespace, labels.Set{scope.GatewayNameLabel: key.Name})
}

func deepEqual[T any](a, b T) bool { return reflect.DeepEqual(a, b) }

func originalNetworkPolicies(snap *snapshot.Snapshot) *netpol.Evaluator {
	original := *snap
	original.NetworkPolicies = filter(snap.NetworkPolicies, func(p snapshot.NetworkPolicy) bool { return !policycopy.IsGenerated(&p.Meta) })
	return netpol.New(&original)
}

func (w *workload) peer() netpol.Peer {
	return netpol.Peer{Pod: w.pod, Address: dataplane.FirstAddress(w.pod.IPs), Partial: w.pod.Placeholder()}
}

// mayConnect reports whether NetworkPolicies allow a client to use some port of a Service.
func (s *survey) mayConnect(client, server *workload, svc *service) bool {
	return s.network == nil || slices.ContainsFunc(svc.tcpPorts(server), func(port policycopy.Port) bool {
		return s.network.Evaluate(netpol.Connection{From: client.peer(), To: server.peer(), Port: port.Target}).Verdict != netpol.Denied
	})
}

// isolating returns the policies that isolate at least one of some workloads.
func (s *survey) isolating(direction networkingv1.PolicyType, workloads ...*workload) (policies []*snapshot.NetworkPolicy) {
	for _, w := range workloads {
		for _, ref := range s.network.Isolating(w.pod, direction) {
			if p := snapshot.Find(s.snap.NetworkPolicies, inventory.KeyOf(ref)); !slices.Contains(policies, p) {
				policies = append(policies, p)
			}
		}
	}
	return policies
}

func (d *draft) endsAmbient(w *workload) bool { return w.role == ambient || d.moves(w) }

// tunnels reports whether a client's connections to a server will use port 15008.
func (d *draft) tunnels(client, server *workload) bool {
	return client.role != outsideMesh && isMeshed(server) && (d.endsAmbient(client) || d.endsAmbient(server))
}

// usesWaypoint includes the Services that earlier steps of the migration have bound.
func (d *draft) usesWaypoint(svc *service) bool {
	bound := svc.waypoint()
	return d.needsWaypoint(svc) || bound != nil && policycopy.IsGenerated(bound.Meta)
}

func (d *draft) addNetworkPolicies(step *Step) {
	if d.network == nil {
		return
	}
	clients := map[*snapshot.NetworkPolicy][]*workload{} // by egress policy
	for _, w := range d.workloads {
		for _, p := range d.isolating(egress, w) {
			clients[p] = append(clients[p], w)
		}
	}
	for i := range d.snap.NetworkPolicies {
		if p := &d.snap.NetworkPolicies[i]; len(clients[p]) > 0 {
			d.allowTunnelsFrom(step, p, clients[p])
		}
	}
	var waypoints []snapshot.Key
	for _, svc := range d.services {
		d.allowTunnelsTo(step, svc)
		if !d.needsWaypoint(svc) {
			continue
		}
		d.keepIsolationAtWaypoint(step, svc, slices.Concat(slices.Collect(maps.Values(clients))...))
		if key := d.waypointOf(svc); !slices.Contains(waypoints, key) {
			waypoints = append(waypoints, key)
			d.connectWaypoint(step, key, svc.view)
		}
	}
	for _, w := range filter(d.workloads, lacksService) {
		d.allowTunnelsToPods(step, nil, ownPods(w, w.Name+"-pods"))
	}
	d.keepPortsClosed(step)
	for _, name := range d.switching() {
		d.allowProbes(step, filter(d.inNamespace[name], d.endsAmbient))
	}
}

func (d *draft) createNetworkPolicy(step *Step, namespace, name string, spec networkingv1.NetworkPolicySpec) {
	if len(spec.Ingress) > 0 {
		spec.PolicyTypes = append(spec.PolicyTypes, ingress)
	}
	if len(spec.Egress) > 0 {
		spec.PolicyTypes = append(spec.PolicyTypes, egress)
	}
	if len(spec.PolicyTypes) > 0 {
		meta := d.newMeta("NetworkPolicy", namespace, name)
		step.recordCopy(meta.Key(), d.originOfAddresses(namespace, spec))
		d.create(step, meta, spec)
	}
}

func includesService(ports []networkPort, svc *service, backend *workload) bool {
	isIncluded := func(p policycopy.Port) bool { return netpol.IncludesPort(ports, backend.pod, p.Target) }
	return slices.ContainsFunc(svc.tcpPorts(backend), isIncluded)
}

// waypointClients returns the peers that can reach some Service of a waypoint. As in a rule, nil means all peers.
func (d *draft) waypointClients(key snapshot.Key) (peers []networkPeer) {
	for _, svc := range filter(d.services, func(s *service) bool { return s.Namespace == key.Namespace && d.usesWaypoint(s) }) {
		isOpen := func(w *workload) bool { return len(d.isolating(ingress, w)) == 0 }
		if len(svc.backends) == 0 || slices.ContainsFunc(svc.backends, isOpen) {
			return nil
		}
		for _, p := range d.isolating(ingress, svc.backends...) {
			for _, rule := range filter(p.Spec.Ingress, func(r ingressRule) bool { return includesService(r.Ports, svc, svc.backends[0]) }) {
				if len(rule.From) == 0 {
					return nil
				}
				for _, peer := range rule.From {
					peers = lists.AppendNewFunc(peers, deepEqual, peer)
				}
			}
		}
	}
	return peers
}

// connectWaypoint lets a waypoint accept tunnels from the clients of its Services, and reach its namespace, istiod and DNS.
func (d *draft) connectWaypoint(step *Step, key snapshot.Key, view *mesh.View) {
	const xdsPort, dnsPort = 15012, 53
	if existing := generated.FindMeta(d.snap, key); existing != nil && !policycopy.IsGenerated(existing) {
		return
	}
	spec := networkingv1.NetworkPolicySpec{PodSelector: *waypointPods(key).PodSelector}
	pod := &snapshot.Pod{Meta: snapshot.Meta{Namespace: key.Namespace, Labels: spec.PodSelector.MatchLabels}}
	clients := d.waypointClients(key)
	switch {
	case len(d.network.Isolating(pod, ingress)) > 0:
		spec.Ingress = []ingressRule{{From: clients, Ports: hbonePorts}}
	case clients != nil || d.snap.Has(snapshot.Key{Kind: "NetworkPolicy", Namespace: key.Namespace, Name: key.Name}):
		spec.Ingress = []ingressRule{{From: clients, Ports: hbonePorts}, {Ports: proxyStatusPorts}}
	}
	if len(d.network.Isolating(pod, egress)) > 0 {
		spec.Egress = []egressRule{
			{To: []networkPeer{podsIn(key.Namespace, nil)}},
			{To: []networkPeer{podsIn(view.Namespace, nil)}, Ports: []networkPort{portOf(corev1.ProtocolTCP, xdsPort)}},
			{Ports: []networkPort{portOf(corev1.ProtocolUDP, dnsPort), portOf(corev1.ProtocolTCP, dnsPort)}},
		}
	}
	d.createNetworkPolicy(step, key.Namespace, key.Name, spec)
}

// allowProbes admits the address from which the kubelet's probes come in ambient mode. The workloads are in one namespace.
func (d *draft) allowProbes(step *Step, workloads []*workload) {
	sources := []networkPeer{{IPBlock: &networkingv1.IPBlock{CIDR: netpol.AmbientProbes.String()}}}
	if slices.ContainsFunc(workloads, func(w *workload) bool { return len(w.pod.IPs) > 0 && w.proxy.IPv6 }) {
		sources = append(sources, networkPeer{IPBlock: &networkingv1.IPBlock{CIDR: netpol.AmbientProbesV6.String()}})
	}
	policies := d.isolating(ingress, workloads...)
	if forAll := filter(policies, func(p *snapshot.NetworkPolicy) bool { return p.Spec.PodSelector.Size() == 0 }); len(forAll) > 0 {
		policies = forAll[:1]
	}
	for _, p := range policies {
		spec := networkingv1.NetworkPolicySpec{PodSelector: p.Spec.PodSelector, Ingress: []ingressRule{{From: sources}}}
		d.createNetworkPolicy(step, p.Namespace, p.Name+"-probes", spec)
	}
}
