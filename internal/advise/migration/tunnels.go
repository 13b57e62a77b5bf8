package migration

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// ztunnel sends every connection to port 15008, so each NetworkPolicy rule needs a counterpart for that port, whether or not a Service
// lists the rule's ports.

// tunnel is the counterpart of one rule, for one server.
type tunnel struct {
	cause     *snapshot.NetworkPolicy
	direction networkingv1.PolicyType
	from      []networkPeer // of an ingress rule
	clients   []*workload   // can be empty if the input is incomplete
	allows    func(port int) bool
}

// podGroup is the workloads that one generated policy selects.
type podGroup struct {
	namespace, name string
	selector        map[string]string
	workloads       []*workload
}

func servicePods(svc *service) podGroup {
	return podGroup{svc.Namespace, svc.Name, svc.podLabels(), svc.backends}
}

func ownPods(w *workload, name string) podGroup {
	return podGroup{w.Namespace, name, w.ownLabels(), []*workload{w}}
}

func lacksService(w *workload) bool { return len(w.services) == 0 && isMeshed(w) }

// isSidecarPort reports the ports that a pod loses with its sidecar.
func isSidecarPort(port int) bool {
	return slices.ContainsFunc(proxyStatusPorts, func(p networkPort) bool { return p.Port.IntValue() == port })
}

// servicePorts returns the TCP target ports of a workload's Services.
func (w *workload) servicePorts() (ports []int) {
	for _, svc := range w.services {
		for _, port := range svc.tcpPorts(w) {
			ports = append(ports, port.Target)
		}
	}
	return ports
}

// knownPorts adds the TCP ports that the application's containers declare.
func (w *workload) knownPorts() []int {
	ports := w.servicePorts()
	for _, declared := range w.pod.Ports {
		isTCP := declared.Protocol == "" || declared.Protocol == string(corev1.ProtocolTCP)
		if isTCP && !isSidecarPort(declared.Port) {
			ports = append(ports, declared.Port)
		}
	}
	return ports
}

// ruleScope is how closely a rule identifies its servers.
type ruleScope int

const (
	anyPod ruleScope = iota // as in an egress rule for DNS or HTTPS
	podsOfNamespace
	labeledPods
)

// mayServe reports whether a rule can be meant for a workload. Containers need not declare their ports, so an unknown port counts
// if the rule selects the workload by its labels, or selects its namespace and the workload has some port.
func (w *workload) mayServe(ports []networkPort, scope ruleScope) bool {
	known := w.knownPorts()
	if slices.ContainsFunc(known, func(port int) bool { return netpol.IncludesPort(ports, w.pod, port) }) {
		return true
	}
	isApplicationPort := func(p networkPort) bool {
		isTCP := p.Protocol == nil || *p.Protocol == corev1.ProtocolTCP
		return isTCP && (p.Port == nil || p.Port.StrVal == "" && !isSidecarPort(int(p.Port.IntVal)))
	}
	isMeant := scope == labeledPods || scope == podsOfNamespace && len(known) > 0
	return isMeant && (len(ports) == 0 || slices.ContainsFunc(ports, isApplicationPort))
}

func scopeOfSelector(pods *metav1.LabelSelector) ruleScope {
	if pods.Size() > 0 {
		return labeledPods
	}
	return podsOfNamespace
}

// egressTest returns a test for the servers of an egress rule.
func (s *survey) egressTest(namespace string, rule egressRule) func(*workload) bool {
	if len(rule.To) == 0 {
		return func(w *workload) bool { return w.mayServe(rule.Ports, anyPod) }
	}
	var tests []func(*workload) bool
	for _, peer := range rule.To {
		admits := s.network.PeerTest(namespace, []networkPeer{peer})
		scope := scopeOfSelector(peer.PodSelector)
		if peer.IPBlock != nil || admits(netpol.UnlabeledPod()) {
			scope = anyPod
		}
		tests = append(tests, func(w *workload) bool { return admits(w.peer()) && w.mayServe(rule.Ports, scope) })
	}
	return func(w *workload) bool {
		return slices.ContainsFunc(tests, func(test func(*workload) bool) bool { return test(w) })
	}
}

// recordTunnel notes that the plan opens some pods. The rule itself allows its ports only on the pods that it admits.
func (d *draft) recordTunnel(t tunnel, pods podGroup, ports []networkPort, admits func(netpol.Peer) bool) {
	for _, server := range pods.workloads {
		t.allows = func(port int) bool { return admits(server.peer()) && netpol.IncludesPort(ports, server.pod, port) }
		d.opened[server] = append(d.opened[server], t)
	}
}

// allowTunnelsTo opens port 15008 of a Service's pods to its waypoint, and to the clients that can use one of their ports.
func (d *draft) allowTunnelsTo(step *Step, svc *service) {
	differs := func(w *workload) bool {
		return !slices.Equal(d.isolating(ingress, w), d.isolating(ingress, svc.backends[0]))
	}
	if len(svc.backends) > 0 && !slices.ContainsFunc(svc.backends, differs) {
		d.allowTunnelsToPods(step, svc, servicePods(svc))
		return
	}
	for _, w := range svc.backends {
		d.allowTunnelsToPods(step, svc, ownPods(w, svc.Name+"-"+w.Name))
	}
}

// allowTunnelsToPods requires that the same policies isolate all of the pods. The Service can be nil.
func (d *draft) allowTunnelsToPods(step *Step, svc *service, pods podGroup) {
	spec := networkingv1.NetworkPolicySpec{PodSelector: metav1.LabelSelector{MatchLabels: pods.selector}}
	server := pods.workloads[0]
	policies := d.isolating(ingress, server)
	for _, p := range policies {
		for _, rule := range p.Spec.Ingress {
			isServed := func(w *workload) bool { return w.mayServe(rule.Ports, scopeOfSelector(&p.Spec.PodSelector)) }
			if !slices.ContainsFunc(pods.workloads, isServed) || netpol.IncludesPort(rule.Ports, server.pod, mesh.HBONEPort) {
				continue
			}
			admits := d.network.PeerTest(p.Namespace, rule.From)
			clients := filter(d.workloads, func(w *workload) bool { return admits(w.peer()) })
			hasUnknownClients := len(clients) == 0 && d.endsAmbient(server) && !server.proxy.View.Whole
			if hasUnknownClients || slices.ContainsFunc(clients, func(w *workload) bool { return d.tunnels(w, server) }) {
				spec.Ingress = lists.AppendNewFunc(spec.Ingress, deepEqual, ingressRule{From: rule.From, Ports: hbonePorts})
				t := tunnel{cause: p, direction: ingress, from: rule.From, clients: clients}
				d.recordTunnel(t, pods, rule.Ports, func(netpol.Peer) bool { return true })
			}
		}
	}
	if len(policies) > 0 && svc != nil && d.usesWaypoint(svc) {
		rule := ingressRule{From: []networkPeer{waypointPods(d.waypointOf(svc))}}
		if isMeshed(server) {
			rule.Ports = hbonePorts
		}
		spec.Ingress = append(spec.Ingress, rule)
	}
	d.createNetworkPolicy(step, pods.namespace, pods.name+"-hbone", spec)
}

// allowTunnelsFrom opens port 15008 toward the servers that an egress policy allows, and toward their waypoints.
// It names the servers' pods, because the tunnel would turn a rule for one port of all pods into a rule for all ports.
func (d *draft) allowTunnelsFrom(step *Step, p *snapshot.NetworkPolicy, clients []*workload) {
	usesWaypoints := slices.ContainsFunc(clients, func(w *workload) bool { return d.endsAmbient(w) || w.role == gateway })
	var peers []networkPeer
	for _, rule := range p.Spec.Egress {
		if len(rule.To)+len(rule.Ports) == 0 {
			return
		}
		admits := d.network.PeerTest(p.Namespace, rule.To)
		isServer := d.egressTest(p.Namespace, rule)
		needsTunnel := func(server *workload) bool {
			return isServer(server) && !netpol.IncludesPort(rule.Ports, server.pod, mesh.HBONEPort) &&
				slices.ContainsFunc(clients, func(w *workload) bool { return d.tunnels(w, server) })
		}
		open := func(pods podGroup) {
			if slices.ContainsFunc(pods.workloads, needsTunnel) {
				peers = lists.AppendNewFunc(peers, deepEqual, podsIn(pods.namespace, pods.selector))
				d.recordTunnel(tunnel{cause: p, direction: egress, clients: clients}, pods, rule.Ports, admits)
			}
		}
		for _, svc := range d.services {
			isAllowed := func(w *workload) bool { return admits(w.peer()) && includesService(rule.Ports, svc, w) }
			if usesWaypoints && d.usesWaypoint(svc) && slices.ContainsFunc(svc.backends, isAllowed) {
				peers = lists.AppendNewFunc(peers, deepEqual, waypointPods(d.waypointOf(svc)))
			}
			open(servicePods(svc))
		}
		for _, w := range filter(d.workloads, lacksService) {
			open(ownPods(w, ""))
		}
	}
	if len(peers) > 0 {
		spec := networkingv1.NetworkPolicySpec{PodSelector: p.Spec.PodSelector, Egress: []egressRule{{To: peers, Ports: hbonePorts}}}
		d.createNetworkPolicy(step, p.Namespace, p.Name+"-hbone-egress", spec)
	}
}

// checkOwnLabels asks for a decision if the policies for a workload without a Service would also select a pod with other rules.
func (d *draft) checkOwnLabels(w *workload) {
	selector := labels.SelectorFromValidatedSet(w.ownLabels())
	for _, other := range d.inNamespace[w.Namespace] {
		if !selector.Matches(labels.Set(other.pod.Labels)) || other == w {
			continue
		}
		hasSameRules := slices.Equal(d.isolating(ingress, w), d.isolating(ingress, other)) &&
			toJSON(d.closedPortRules(w)) == toJSON(d.closedPortRules(other))
		if hasSameRules {
			continue
		}
		for _, namespace := range d.movingOrAll(w.Namespace) {
			d.addLoss(namespace, w.ref, fmt.Sprintf("A policy that opens port 15008 of %s would also select %s, which has other rules.", w, other),
				"Give the pods of "+w.String()+" a label of their own.")
		}
	}
}
