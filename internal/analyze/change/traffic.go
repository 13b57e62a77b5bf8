package change

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/shared/edits"
)

// applyTraffic separates the clients that were observed sending a broken or newly passed-through request from the others.
func (c *classifier) applyTraffic(v *verdict) []*verdict {
	if c.traffic == nil {
		return []*verdict{v}
	}
	var observed reach.Set
	hosts, relayed := c.reportedHosts(v)
	var replays []*verdict
	candidates := v.Clients
	if !relayed && len(v.outsiders) == 0 {
		candidates = c.possibleSenders(v.Clients, hosts)
	}
	for id := range candidates.All {
		if relayed || len(v.outsiders) > 0 || c.wasObserved(c.Clients[id], hosts) {
			observed.Add(id)
		}
	}
	unobserved := v.Clients.Without(observed)
	if v.category == broken && !relayed && len(v.outsiders) == 0 {
		observed, replays = c.narrowToRequests(v, observed, hosts)
	} else if v.Client.Kind == reach.AnonymousPod && v.category == unused && v.After.Worst.Outcome.Reason == dataplane.DeniedByPolicy {
		replays, _ = c.replayObserved(v, v.Client, hosts)
	}
	if v.observed = !observed.Empty(); v.category != broken && v.category != passthrough {
		return append(replays, v)
	}
	c.unobserved.AddAll(unobserved)
	senders := c.presumedSenders(v, unobserved)
	others := *v
	v.presumed = !senders.Empty()
	senders.AddAll(observed)
	others.category, others.observed, others.Clients = unused, false, v.Clients.Without(senders)
	v.Clients = senders
	return slices.DeleteFunc(append(replays, v, &others), func(v *verdict) bool { return v.Clients.Empty() })
}

// senderIndex finds the workloads in the mesh that might have reported a host.
type senderIndex struct {
	reporting reach.Set
	byHost    naming.ClientsByHost
}

// possibleSenders removes most of the clients for which wasObserved is false. New Sidecars hide most hosts from most clients.
func (c *classifier) possibleSenders(clients reach.Set, hosts []string) reach.Set {
	if edits.NoShortcuts || slices.ContainsFunc(hosts, hostname.IsWildcard) {
		return clients
	}
	if c.senders == nil {
		c.senders = c.indexSenders()
	}
	var possible reach.Set
	possible.AddAll(clients.Without(c.senders.reporting))
	for _, host := range hosts {
		for _, id := range c.senders.byHost.Candidates(host) {
			possible.Add(id)
		}
	}
	return possible.Intersect(clients)
}

func (c *classifier) indexSenders() *senderIndex {
	names := naming.New(c.Networks[reach.Base].Mesh)
	sent := map[string][]string{} // hosts by client
	for host, client := range c.traffic.Calls() {
		sent[client] = append(sent[client], host)
	}
	x := &senderIndex{byHost: naming.ClientsByHost{}}
	for workload, ids := range c.byWorkload {
		namespace, _, _ := strings.Cut(workload, "/")
		for _, id := range ids {
			if c.Clients[id].Pods[reach.Base].InMesh() {
				x.reporting.Add(id)
			}
			for _, client := range naming.Spellings(workload) {
				for _, host := range sent[client] {
					x.byHost.Add(names.Destination(host, 0, namespace), id)
				}
			}
		}
	}
	return x
}

// reportedHosts returns the hosts under which telemetry can report a request: each proxy reports the
// service that it routes to. relayed is true if a gateway after the first proxy was observed doing so,
// and the data does not show which clients use that gateway.
func (c *classifier) reportedHosts(v *verdict) (hosts []string, relayed bool) {
	hosts = []string{hostOf(&v.Difference)}
	if d := v.Destination; d.Service != "" { // also for requests to one of its pods
		hosts = append(hosts, c.Networks[reach.Base].Mesh.Views[0].KubernetesHost(d.Service, d.Namespace))
	}
	for i := range v.Before.Paths {
		gatewayService := "" // the host that the previous proxy routed to
		for step := range v.Before.Paths[i].Proxies() {
			if step.Flow.At.IsGateway() && v.staysInMesh() && c.isEntrance(v, gatewayService) {
				break // the client reports the gateway's Service, and other clients explain the gateway's own traffic
			}
			if host := step.Backend().Host; host != "" {
				if step.Flow.Origin != nil && c.traffic.Called(host, []string{workloadName(step.Flow.At)}) {
					relayed = relayed || gatewayService == "" || !c.hasObservedClient(gatewayService)
				}
				hosts, gatewayService = append(hosts, host), host
			}
		}
	}
	return slices.Compact(hosts), relayed
}

// isEntrance reports whether clients address a gateway's Service themselves, unlike that of an egress gateway.
func (c *classifier) isEntrance(v *verdict, gatewayService string) bool {
	return slices.ContainsFunc(v.Client.Pods[reach.Base].Proxy().View.ServicesByHost(gatewayService), func(svc *mesh.Service) bool {
		isAlias := func(alias mesh.AliasName) bool { return alias.Host == v.Destination.Name() }
		exposed := svc.Type == string(corev1.ServiceTypeLoadBalancer) || svc.Type == string(corev1.ServiceTypeNodePort)
		return exposed || svc.Host == v.Destination.Name() || slices.ContainsFunc(svc.Aliases, isAlias)
	})
}

func (c *classifier) hasObservedClient(host string) bool {
	for workload := range c.byWorkload {
		if c.traffic.Called(host, []string{workload}) {
			return true
		}
	}
	return false
}

func (c *classifier) wasObserved(client *reach.Client, hosts []string) bool {
	if client.Kind == reach.System { // its resource shows that it sends the request
		return true
	}
	// A client outside the mesh reports nothing, so only the server can rule it out.
	silent := client.Kind == reach.ExternalClient || client.Kind == reach.Workload && !client.Pods[reach.Base].InMesh()
	names := workloadNames(client)
	if client.Unconfirmed && c.byWorkload[names[0]] != nil { // the records are from a workload that uses another service account
		return false
	}
	return slices.ContainsFunc(hosts, func(host string) bool { return silent && c.traffic.Unseen(host) || c.traffic.Called(host, names) })
}

func workloadName(pod *dataplane.Pod) string { return pod.Namespace + "/" + pod.Workload() }

// workloadNames returns a client's names in both meshes, as namespace/name.
func workloadNames(client *reach.Client) (names []string) {
	if namespace, account := reach.ParsePrincipal(client.Sources[reach.Head].Principal); account != "" {
		return []string{namespace + "/" + account}
	}
	for _, pod := range client.Pods {
		if pod != nil {
			names = append(names, workloadName(pod))
		}
	}
	return slices.Compact(names)
}

// Workloads returns the workloads of a mesh as telemetry names them: namespace/name.
func Workloads(network *dataplane.Network) (names []string) {
	for _, pod := range network.Pods() {
		names = append(names, workloadName(pod))
	}
	return slices.Compact(names)
}
