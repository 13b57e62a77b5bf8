package migration

import (
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/resource/authz"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// keepIsolationAtWaypoint denies the clients that NetworkPolicies keep from a Service. The policies themselves no longer can,
// because the client connects to a waypoint that serves other Services too, and the pods see only that waypoint.
// Clients that share a service account cannot be separated in this way, which the verification then reports.
func (d *draft) keepIsolationAtWaypoint(step *Step, svc *service, withEgressPolicy []*workload) {
	bound := svc.waypoint()
	if len(svc.backends) == 0 || bound != nil && !policycopy.IsGenerated(bound.Meta) {
		return
	}
	server := svc.backends[0]
	ports := svc.tcpPorts(server)
	var rules []*security.Rule
	for _, port := range ports {
		denied := []*security.Source{d.deniedByIngress(server, port.Target), d.deniedByEgress(withEgressPolicy, server, port.Target)}
		for _, source := range filter(denied, func(s *security.Source) bool { return s != nil }) {
			rule := sourceRule(source)
			if len(ports) > 1 {
				rule.To = []*security.Rule_To{{Operation: &security.Operation{Ports: []string{strconv.Itoa(port.Service)}}}}
			}
			rules = append(rules, rule)
		}
	}
	if len(rules) > 0 {
		meta := d.newMeta("AuthorizationPolicy", svc.Namespace, svc.Name+"-network-isolation")
		step.recordCopy(meta.Key(), d.originOfAddresses(svc.Namespace, rules))
		d.create(step, meta, object{"targetRefs": targetRefs(svc.Name), "action": "DENY", "rules": rules})
		d.isolated = append(d.isolated, svc)
	}
}

// ingressPeers returns the peers of the ingress rules for any of some ports. isOpen is true if one of these rules admits all peers.
func (s *survey) ingressPeers(server *workload, ports ...int) (peers []networkPeer, isOpen bool) {
	for _, p := range s.isolating(ingress, server) {
		for _, rule := range p.Spec.Ingress {
			if slices.ContainsFunc(ports, func(port int) bool { return netpol.IncludesPort(rule.Ports, server.pod, port) }) {
				peers = append(peers, rule.From...)
				isOpen = isOpen || len(rule.From) == 0
			}
		}
	}
	return peers, isOpen
}

// deniedByIngress returns the identities that no ingress rule admits to any of some ports, or nil if a port is open to all pods.
func (s *survey) deniedByIngress(server *workload, ports ...int) *security.Source {
	policies := s.isolating(ingress, server)
	peers, isOpen := s.ingressPeers(server, ports...)
	if isOpen {
		return nil
	}
	matches := s.network.PeerTest(server.Namespace, peers)
	admits := func(p netpol.Peer) bool { return len(peers) > 0 && matches(p) }
	source := &security.Source{}
	deniesSome := !admits(netpol.UnlabeledPod())
	for i := 0; len(policies) > 0 && i < len(s.snap.Namespaces); i++ {
		name := s.snap.Namespaces[i].Name
		allowed := filter(s.inNamespace[name], func(w *workload) bool { return admits(w.peer()) })
		futurePod := netpol.Peer{Pod: &snapshot.Pod{Meta: snapshot.Meta{Namespace: name}, Assumed: true}}
		if len(allowed) == len(s.inNamespace[name]) && admits(futurePod) {
			source.NotNamespaces = append(source.NotNamespaces, name)
			continue
		}
		deniesSome = true
		source.NotPrincipals = append(source.NotPrincipals, principalsOf(allowed)...)
	}
	switch {
	case len(policies) == 0 || !deniesSome:
		return nil
	case proto.Size(source) == 0:
		source.Principals = []string{"*"}
	}
	return source
}

// deniedByEgress returns the identities whose egress policies exclude a port, or nil if there are none.
func (s *survey) deniedByEgress(clients []*workload, server *workload, port int) *security.Source {
	to := server.peer()
	to.Pod = new(*to.Pod) // stands for all replicas, so a pod's access to itself does not apply
	isDenied := func(w *workload) bool {
		decision := s.network.Evaluate(netpol.Connection{From: w.peer(), To: to, Port: port})
		return decision.Verdict == netpol.Denied && decision.Egress
	}
	denied := filter(clients, func(client *workload) bool {
		sharesAccess := func(w *workload) bool {
			return w.account() == client.account() && w.role != outsideMesh && !isDenied(w)
		}
		return client.role != outsideMesh && !slices.ContainsFunc(s.inNamespace[client.Namespace], sharesAccess)
	})
	if len(denied) == 0 {
		return nil
	}
	return &security.Source{Principals: principalsOf(denied)}
}

func principalsOf(workloads []*workload) (principals []string) {
	for _, w := range workloads {
		if w.role != outsideMesh {
			principals = append(principals, w.identity().Principal())
		}
	}
	return distinct(principals)
}

// mayAuthorize is false if the workload's AuthorizationPolicies keep a client from a port.
func (w *workload) mayAuthorize(client authz.Client, port int) bool {
	isAllowed := !slices.ContainsFunc(w.policies, (*policy).allows)
	for _, p := range w.policies {
		for _, rule := range p.authorization.GetRules() {
			applies := client.FitsRule(rule, p.Namespace) && includesPort(rule, port)
			alwaysDenies := p.denies() && p.ztunnelEnforces(rule) && !hasOtherConditions(rule)
			if applies && alwaysDenies {
				return false
			}
			isAllowed = isAllowed || applies && p.allows()
		}
	}
	return isAllowed
}
