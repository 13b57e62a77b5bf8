package migration

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	security "istio.io/api/security/v1beta1"
	"istio.io/api/type/v1beta1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// A tunnel to port 15008 reaches every port of a pod, including the ports that no container declares. Wherever the plan allows that
// port in a NetworkPolicy, a DENY policy keeps the other ports closed. The comparison covers the ports of Services.

const (
	closedPortsSuffix = "-closed-ports"
	// maxListedPorts limits the size of a policy, because an AuthorizationPolicy has no port ranges.
	maxListedPorts = 100
	highestPort    = 65535
)

// tunnel is a path to a Service's pods that the plan opens.
type tunnel struct {
	cause  *snapshot.NetworkPolicy // allows only some ports
	client *workload
}

// recordTunnels also applies if the input has none of the clients.
func (d *draft) recordTunnels(svc *service, cause *snapshot.NetworkPolicy, clients []*workload) {
	if d.opened == nil {
		d.opened = map[*service][]tunnel{}
	}
	tunnels := d.opened[svc]
	for _, client := range clients {
		tunnels = append(tunnels, tunnel{cause, client})
	}
	d.opened[svc] = tunnels
}

// keepPortsClosed adds one policy for each Service, or for each of its workloads if they need different rules.
func (d *draft) keepPortsClosed(step *Step) {
	done := map[*workload]bool{}
	for _, svc := range d.services {
		if _, isOpened := d.opened[svc]; !isOpened {
			continue
		}
		servers := filter(svc.backends, func(w *workload) bool { return isMeshed(w) && !done[w] })
		rules := map[*workload][]*security.Rule{}
		for _, server := range servers {
			done[server] = true
			rules[server] = d.closedPortRules(server)
		}
		differs := func(w *workload) bool { return toJSON(rules[w]) != toJSON(rules[servers[0]]) }
		if len(servers) == len(svc.backends) && len(servers) > 0 && !slices.ContainsFunc(servers, differs) {
			d.denyPorts(step, svc, svc.Name, svc.podLabels(), rules[servers[0]])
			continue
		}
		for _, server := range servers {
			d.denyPorts(step, svc, svc.Name+"-"+server.Name, server.ownLabels(), rules[server])
		}
	}
}

func (d *draft) denyPorts(step *Step, svc *service, name string, selector map[string]string, rules []*security.Rule) {
	if len(rules) == 0 {
		return
	}
	spec := &security.AuthorizationPolicy{
		Selector: &v1beta1.WorkloadSelector{MatchLabels: selector}, Action: security.AuthorizationPolicy_DENY, Rules: rules,
	}
	d.create(step, d.newMeta("AuthorizationPolicy", svc.Namespace, name+closedPortsSuffix), spec)
	d.restricted = append(d.restricted, svc)
}

// closedPortRules has a rule for each port that NetworkPolicies treat specially, and one for all other ports.
func (d *draft) closedPortRules(server *workload) (rules []*security.Rule) {
	var tunnels []tunnel
	exempt := sets.New[int]()
	for _, svc := range server.services {
		isUsable := func(t tunnel) bool { return d.tunnels(t.client, server) && d.mayConnect(t.client, server, svc) }
		tunnels = append(tunnels, filter(d.opened[svc], isUsable)...)
		for _, port := range svc.tcpPorts(server) {
			exempt.Insert(port.Target)
		}
	}
	listed := d.listedPorts(server, tunnels).Difference(exempt)
	unlisted := highestPort
	for unlisted > 1 && (listed.Has(unlisted) || exempt.Has(unlisted)) {
		unlisted--
	}
	if len(listed) > maxListedPorts {
		for _, t := range filter(tunnels, func(t tunnel) bool { return d.isClosed(t.client, server, unlisted) }) {
			d.reportOpenedPort(t, server, unlisted, "other ports")
		}
		return nil
	}
	others := d.deniedSources(server, tunnels, unlisted, "other ports")
	for _, port := range sets.List(listed) {
		sources := d.deniedSources(server, tunnels, port, fmt.Sprint("port ", port))
		if toJSON(sources) == toJSON(others) {
			continue
		}
		exempt.Insert(port)
		rules = appendRule(rules, sources, &security.Operation{Ports: []string{strconv.Itoa(port)}})
	}
	rest := &security.Operation{}
	for _, port := range sets.List(exempt) {
		rest.NotPorts = append(rest.NotPorts, strconv.Itoa(port))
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
		clients = append(clients, t.client)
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
	// Unless the port is closed to all pods, only a complete mesh shows every client that a rule allows.
	byIngress := d.deniedByIngress(server, port)
	if byIngress != nil && (server.proxy.View.Whole || !d.hasIngressRule(server, port)) {
		byIngress.Principals = []string{"*"}
		from = append(from, &security.Rule_From{Source: byIngress})
	}
	var others []*workload
	for _, t := range tunnels {
		isCovered := len(from) > 0 && t.client.identity().mayMatch(&security.Rule{From: from})
		if isCovered || !d.isClosed(t.client, server, port) {
			continue
		}
		isAllowed := func(w *workload) bool { return w.role != outsideMesh && !d.isClosed(w, server, port) }
		if slices.ContainsFunc(d.byPrincipal[t.client.identity().principal()], isAllowed) {
			d.reportOpenedPort(t, server, port, label)
		} else {
			others = append(others, t.client)
		}
	}
	if len(others) > 0 {
		from = append(from, &security.Rule_From{Source: &security.Source{Principals: principalsOf(others)}})
	}
	return from
}

func (s *survey) hasIngressRule(server *workload, port int) bool {
	includes := func(r ingressRule) bool { return netpol.IncludesPort(r.Ports, server.pod, port) }
	return slices.ContainsFunc(s.isolating(ingress, server), func(p *snapshot.NetworkPolicy) bool {
		return slices.ContainsFunc(p.Spec.Ingress, includes)
	})
}

// isClosed reports whether NetworkPolicies keep a client from a port of a server's other pods.
func (s *survey) isClosed(client, server *workload, port int) bool {
	to := server.peer()
	to.Pod = new(*to.Pod)
	return s.network.Evaluate(netpol.Connection{From: client.peer(), To: to, Port: port}).Verdict == netpol.Denied
}

// reportOpenedPort asks for a decision about a port that no generated policy can keep closed, unless an existing policy does.
func (d *draft) reportOpenedPort(t tunnel, server *workload, port int, label string) {
	mover := cmp.Or(filter([]*workload{server, t.client}, d.moves)...)
	if mover == nil || !server.mayAuthorize(t.client.identity(), port) {
		return
	}
	d.losses = append(d.losses, failure{
		namespace: mover.Namespace, request: requestKey{host: server.String(), port: port},
		Reason: Reason{
			State: NeedsDecision, Object: t.cause.Ref(), Remedy: "Restrict the ports in an AuthorizationPolicy.",
			Text: fmt.Sprintf("Allowing port 15008 also opens %s of %s to clients such as %s.", label, server, t.client),
		},
	})
}
