package migration

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	security "istio.io/api/security/v1beta1"
	"istio.io/api/type/v1beta1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// A tunnel to port 15008 reaches every port of a pod, including the ports that no container declares. Wherever the plan allows that
// port in a NetworkPolicy, a DENY policy keeps each client from the ports that the original rules close to it.

const (
	closedPortsSuffix = "-closed-ports"
	// maxListedPorts limits the size of a policy, because an AuthorizationPolicy has no port ranges.
	maxListedPorts = 100
	highestPort    = 65535
)

// keepPortsClosed adds one policy for each Service, or for each of its workloads if they need different rules.
func (d *draft) keepPortsClosed(step *Step) {
	d.ingressOnly = d.network.Filter(func(_ string, isEgress bool) bool { return !isEgress })
	done := map[*workload]bool{}
	for _, svc := range d.services {
		servers := filter(svc.backends, func(w *workload) bool { return isMeshed(w) && !done[w] })
		rules := map[*workload][]*security.Rule{}
		for _, server := range servers {
			done[server] = true
			rules[server] = d.closedPortRules(server)
		}
		differs := func(w *workload) bool { return toJSON(rules[w]) != toJSON(rules[servers[0]]) }
		if len(servers) == len(svc.backends) && len(servers) > 0 && !slices.ContainsFunc(servers, differs) {
			d.denyPorts(step, servicePods(svc), rules[servers[0]])
			continue
		}
		for _, server := range servers {
			d.denyPorts(step, ownPods(server, svc.Name+"-"+server.Name), rules[server])
		}
	}
	for _, server := range filter(d.workloads, lacksService) {
		if len(d.opened[server]) > 0 {
			d.checkOwnLabels(server)
			d.denyPorts(step, ownPods(server, server.Name+"-pods"), d.closedPortRules(server))
		}
	}
}

func (d *draft) denyPorts(step *Step, pods podGroup, rules []*security.Rule) {
	if len(rules) == 0 {
		return
	}
	spec := &security.AuthorizationPolicy{
		Selector: &v1beta1.WorkloadSelector{MatchLabels: pods.selector}, Action: security.AuthorizationPolicy_DENY, Rules: rules,
	}
	d.create(step, d.newMeta("AuthorizationPolicy", pods.namespace, pods.name+closedPortsSuffix), spec)
	d.restricted = append(d.restricted, pods.workloads...)
}

// usableTunnels returns a server's tunnels with the clients that the policies of both ends let reach port 15008.
func (d *draft) usableTunnels(server *workload) []tunnel {
	opened := map[networkingv1.PolicyType]sets.Set[*workload]{ingress: {}, egress: {}}
	for _, t := range d.opened[server] {
		opened[t.direction].Insert(t.clients...)
	}
	isUsable := func(client *workload) bool {
		c := connection(client, server, mesh.HBONEPort)
		if !d.tunnels(client, server) || !opened[ingress].Has(client) && d.ingressOnly.Evaluate(c).Verdict == netpol.Denied {
			return false
		}
		c.To.UnknownIngress = true // skips the ingress policies
		return opened[egress].Has(client) || d.network.Evaluate(c).Verdict != netpol.Denied
	}
	tunnels := slices.Clone(d.opened[server])
	for i := range tunnels {
		tunnels[i].clients = filter(tunnels[i].clients, isUsable)
	}
	return tunnels
}

// closedPortRules has a rule for each port that NetworkPolicies treat specially, and one for all other ports.
func (d *draft) closedPortRules(server *workload) (rules []*security.Rule) {
	if len(d.opened[server]) == 0 {
		return nil
	}
	tunnels := d.usableTunnels(server)
	listed := d.listedPorts(server, tunnels).Insert(server.servicePorts()...)
	unlisted := highestPort
	for unlisted > 1 && listed.Has(unlisted) {
		unlisted--
	}
	if len(listed) > maxListedPorts {
		for _, t := range tunnels {
			for _, client := range filter(t.clients, func(w *workload) bool { return d.isClosed(w, server, unlisted) }) {
				d.reportOpenedPort(t.cause, client, server, unlisted, "other ports", "Restrict the ports in an AuthorizationPolicy.")
			}
		}
		return nil
	}
	others := d.deniedSources(server, tunnels, unlisted, "other ports")
	rest := &security.Operation{}
	for _, port := range sets.List(listed) {
		sources := d.deniedSources(server, tunnels, port, fmt.Sprint("port ", port))
		if toJSON(sources) == toJSON(others) {
			continue
		}
		rest.NotPorts = append(rest.NotPorts, strconv.Itoa(port))
		rules = appendRule(rules, sources, &security.Operation{Ports: []string{strconv.Itoa(port)}})
	}
	return appendRule(rules, others, rest)
}

func appendRule(rules []*security.Rule, from []*security.Rule_From, to *security.Operation) []*security.Rule {
	if len(from) == 0 {
		return rules
	}
	return append(rules, &security.Rule{From: from, To: []*security.Rule_To{{Operation: to}}})
}

// listedPorts returns the TCP ports that the ingress rules of a server, and its clients' egress rules for it, name.
func (d *draft) listedPorts(server *workload, tunnels []tunnel) sets.Set[int] {
	var entries []networkPort
	for _, p := range d.isolating(ingress, server) {
		for _, rule := range p.Spec.Ingress {
			entries = append(entries, rule.Ports...)
		}
	}
	var clients []*workload
	for _, t := range tunnels {
		clients = append(clients, t.clients...)
	}
	for _, p := range d.isolating(egress, clients...) {
		for _, rule := range filter(p.Spec.Egress, func(r egressRule) bool { return d.network.PeerTest(p.Namespace, r.To)(server.peer()) }) {
			entries = append(entries, rule.Ports...)
		}
	}
	listed := sets.New[int]()
	for _, entry := range entries {
		if entry.Port == nil || entry.Protocol != nil && *entry.Protocol != corev1.ProtocolTCP {
			continue
		}
		first := int(entry.Port.IntVal)
		last := first
		if entry.EndPort != nil {
			last = min(int(*entry.EndPort), highestPort)
		}
		for port := max(first, 1); port <= last; port++ {
			listed.Insert(port)
		}
		for _, declared := range server.pod.Ports {
			if entry.Port.StrVal != "" && declared.Name == entry.Port.StrVal {
				listed.Insert(declared.Port)
			}
		}
	}
	return listed
}

// deniedSources returns the identities that NetworkPolicies keep from a port, which label describes.
// They never match a client outside the mesh, which uses no tunnel.
func (d *draft) deniedSources(server *workload, tunnels []tunnel, port int, label string) (from []*security.Rule_From) {
	widened := filter(tunnels, func(t tunnel) bool { return !t.allows(port) })
	if len(widened) == 0 {
		return nil
	}
	if source := d.unadmittedSources(server, widened, port); source != nil {
		from = append(from, &security.Rule_From{Source: source})
	}
	var others []*workload
	for _, t := range widened {
		for _, client := range t.clients {
			isCovered := len(from) > 0 && client.identity().FitsRule(&security.Rule{From: from}, server.Namespace)
			if isCovered || !d.isClosed(client, server, port) {
				continue
			}
			isAllowed := func(w *workload) bool { return w.role != outsideMesh && !d.isClosed(w, server, port) }
			sharing := filter(d.byPrincipal[client.identity().Principal()], isAllowed)
			if len(sharing) == 0 {
				others = append(others, client)
				continue
			}
			d.reportOpenedPort(t.cause, client, server, port, label,
				fmt.Sprintf("Give %s and %s different service accounts.", client, sharing[0]))
		}
	}
	if len(others) > 0 {
		from = append(from, &security.Rule_From{Source: &security.Source{Principals: principalsOf(others)}})
	}
	return from
}

// unadmittedSources matches the identities that no ingress rule admits to a port, including future ones. It can be nil.
func (d *draft) unadmittedSources(server *workload, widened []tunnel, port int) *security.Source {
	ports := []int{port}
	if slices.Contains(server.servicePorts(), port) { // a client of the user's own rule for tunnels can already use the Service
		ports = append(ports, mesh.HBONEPort)
	}
	source := d.deniedByIngress(server, ports...)
	if source == nil {
		return nil
	}
	source.Principals = []string{"*"}
	// Unless the port is closed to all pods, only a complete mesh shows every client that a rule allows.
	if peers, _ := d.ingressPeers(server, ports...); len(peers) > 0 && !server.proxy.View.Whole {
		source = &security.Source{Namespaces: d.excludedNamespaces(widened, peers)}
		if len(source.Namespaces) == 0 {
			return nil
		}
	}
	for _, svc := range server.services {
		leadsToPort := slices.ContainsFunc(svc.tcpPorts(server), func(p policycopy.Port) bool { return p.Target == port })
		if leadsToPort && (d.needsWaypoint(svc) || svc.waypoint() != nil) {
			source.NotPrincipals = lists.AppendNew(source.NotPrincipals, d.waypointIdentity(svc).Principal())
		}
	}
	return source
}

// excludedNamespaces returns the namespaces that tunnels name, and in which none of some peers can match a pod.
func (d *draft) excludedNamespaces(tunnels []tunnel, peers []networkPeer) (names []string) {
	for _, t := range tunnels {
		for _, named := range t.from {
			if named.NamespaceSelector == nil {
				continue
			}
			name := named.NamespaceSelector.MatchLabels[corev1.LabelMetadataName]
			anyPodThere := netpol.Peer{Pod: &snapshot.Pod{Meta: snapshot.Meta{Namespace: name}, Assumed: true}, Partial: true}
			if name != "" && !d.network.PeerTest(t.cause.Namespace, peers)(anyPodThere) {
				names = append(names, name)
			}
		}
	}
	return distinct(names)
}

// connection leads to a server's other pods, because a pod can always reach itself.
func connection(client, server *workload, port int) netpol.Connection {
	to := server.peer()
	to.Pod = new(*to.Pod)
	return netpol.Connection{From: client.peer(), To: to, Port: port}
}

// isClosed reports whether NetworkPolicies keep a client from a port of a server's other pods.
func (s *survey) isClosed(client, server *workload, port int) bool {
	return s.network.Evaluate(connection(client, server, port)).Verdict == netpol.Denied
}

// reportOpenedPort asks for a decision about a port that no generated policy can keep closed, unless an existing policy does.
func (d *draft) reportOpenedPort(cause *snapshot.NetworkPolicy, client, server *workload, port int, label, remedy string) {
	mover := cmp.Or(filter([]*workload{server, client}, d.moves)...)
	if mover == nil || !server.mayAuthorize(client.identity(), port) {
		return
	}
	d.losses = append(d.losses, failure{
		namespace: mover.Namespace, request: requestKey{host: server.String(), port: port},
		Reason: Reason{
			State: NeedsDecision, Object: cause.Ref(), Remedy: remedy,
			Text: fmt.Sprintf("Allowing port 15008 also opens %s of %s to clients such as %s.", label, server, client),
		},
	})
}
