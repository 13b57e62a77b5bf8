package dependency

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// WorkloadName returns the name of a pod's workload in traffic data, as "namespace/name".
func WorkloadName(pod *dataplane.Pod) string { return pod.Namespace + "/" + pod.Workload() }

// WorkloadNames returns a client's names in both meshes.
func WorkloadNames(client *reach.Client) (names []string) {
	if namespace, account := reach.ParsePrincipal(client.Sources[reach.Head].Principal); account != "" {
		return []string{namespace + "/" + account}
	}
	for _, pod := range client.Pods {
		if pod != nil {
			names = append(names, WorkloadName(pod))
		}
	}
	return slices.Compact(names)
}

// Observed selects the clients for which the traffic data has a request.
func (w *Witnesses) Observed(r Request, clients reach.Set) (observed reach.Set) {
	if w.seen == nil {
		return nil
	}
	hosts, relayed := w.ReportedHosts(r)
	protocols := protocolsOf(r)
	sends := func(names []string) bool {
		return slices.ContainsFunc(hosts, func(host string) bool {
			http, tcp := w.seen.Protocols(host, names)
			return http && protocols.http || tcp && protocols.tcp
		})
	}
	// Only a server reports a client outside the mesh, and it cannot name that client.
	isUnnamed := r.Client.Kind == reach.ExternalClient || r.Client.Kind == reach.Workload && !r.Client.Pods[reach.Base].InMesh()
	if relayed || r.Client.Kind == reach.System || isUnnamed && sends([]string{traffic.UnknownClient}) {
		return slices.Clone(clients)
	}
	for id := range w.possibleSenders(clients, hosts).All {
		client := w.comparison.Clients[id]
		names := WorkloadNames(client)
		isOtherWorkload := client.Unconfirmed && w.senders().byWorkload[names[0]] != nil // it uses another service account
		if !isOtherWorkload && sends(names) {
			observed.Add(id)
		}
	}
	return observed
}

// protocols are those of the records that might be a request.
type protocols struct{ http, tcp bool }

// protocolsOf rules out a protocol only if no proxy would report the request with it, and another port of the service explains it.
func protocolsOf(r Request) (p protocols) {
	svc := r.Before.Worst.BackendService()
	if svc == nil {
		return protocols{true, true}
	}
	p.http = !slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool { return port.Protocol.IsHTTP() || port.Protocol.IsAuto() })
	p.tcp = !slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool { return !port.Protocol.IsHTTP() })
	for i := range r.Before.Paths {
		for _, step := range r.Before.Paths[i].Steps {
			if step.Envoy != nil || step.Route != nil {
				p.tcp = p.tcp || handlesAsTCP(step)
				p.http = p.http || !handlesAsTCP(step)
			}
		}
	}
	return p
}

// ReportedHosts returns the hosts under which telemetry can report a request: each proxy reports the
// service that it routes to. relayed is true if a gateway after the first proxy was observed doing so,
// and the data does not show which clients use that gateway.
func (w *Witnesses) ReportedHosts(r Request) (hosts []string, relayed bool) {
	hosts = []string{r.Host}
	if d := r.Destination; d.Service != "" { // also for requests to one of its pods
		hosts = append(hosts, w.base.mesh.Views[0].KubernetesHost(d.Service, d.Namespace))
	}
	for i := range r.Before.Paths {
		path := &r.Before.Paths[i]
		gatewayService := "" // the host that the previous proxy routed to
		for step := range path.Proxies() {
			if step.Flow.At.IsGateway() && r.Client.StaysInMesh() && isEntrance(r, gatewayService) {
				break // the client reports the gateway's Service, and other clients explain the gateway's own traffic
			}
			host := step.Backend().Host
			if host == "" {
				continue
			}
			if step.Flow.Origin != nil && w.seen.Called(host, []string{WorkloadName(step.Flow.At)}) {
				relayed = relayed || gatewayService == "" || !w.hasObservedClient(gatewayService)
			}
			hosts = append(hosts, host)
			gatewayService = host
		}
		if _, server := proxiesOn(path); server != nil && w.seen.HasServerReports() {
			own := w.serverHosts(server)
			if !slices.ContainsFunc(own, func(host string) bool { return slices.Contains(hosts, host) }) {
				hosts = append(hosts, own...)
			}
		}
	}
	return slices.Compact(hosts), relayed
}

// isEntrance reports whether clients address a gateway's Service themselves, unlike that of an egress gateway.
func isEntrance(r Request, gatewayService string) bool {
	return slices.ContainsFunc(r.Client.Pods[reach.Base].Proxy().View.ServicesByHost(gatewayService), func(svc *mesh.Service) bool {
		isAlias := func(alias mesh.AliasName) bool { return alias.Host == r.Destination.Name() }
		exposed := svc.Type == string(corev1.ServiceTypeLoadBalancer) || svc.Type == string(corev1.ServiceTypeNodePort)
		return exposed || svc.Host == r.Destination.Name() || slices.ContainsFunc(svc.Aliases, isAlias)
	})
}

// hasObservedClient reports whether any workload of the comparison was observed using a host.
func (w *Witnesses) hasObservedClient(host string) bool {
	found, known := w.hasClient[host]
	if known {
		return found
	}
	for id := range w.possibleSenders(w.senders().indexed, []string{host}).All {
		found = found || w.seen.Called(host, WorkloadNames(w.comparison.Clients[id]))
	}
	w.hasClient[host] = found
	return found
}

// ClientsOf returns the clients of the comparison that can have sent a record.
func (w *Witnesses) ClientsOf(r *traffic.Record) (clients reach.Set) {
	for _, found := range w.base.names.Clients(r.Namespace, r.Workloads) {
		for _, id := range w.senders().byWorkload[found.Namespace+"/"+found.Reported] {
			clients.Add(id)
		}
	}
	return clients
}

// senderIndex finds the workloads that might have reported a host.
type senderIndex struct {
	indexed    reach.Set
	byWorkload map[string][]int
	byHost     naming.ClientsByHost
}

// possibleSenders removes most of the clients that were not observed. New Sidecars hide most hosts from most clients.
func (w *Witnesses) possibleSenders(clients reach.Set, hosts []string) reach.Set {
	if edits.NoShortcuts || slices.ContainsFunc(hosts, hostname.IsWildcard) {
		return clients
	}
	var possible reach.Set
	possible.AddAll(clients.Without(w.senders().indexed))
	for _, host := range hosts {
		for _, id := range w.senders().byHost.Candidates(host) {
			possible.Add(id)
		}
	}
	return possible.Intersect(clients)
}

func (w *Witnesses) indexSenders() *senderIndex {
	sent := map[string][]string{} // hosts by client
	for host, client := range w.seen.Calls() {
		sent[client] = append(sent[client], host)
	}
	x := &senderIndex{byWorkload: map[string][]int{}, byHost: naming.ClientsByHost{}}
	for _, client := range w.comparison.Clients {
		if client.Kind != reach.Workload && client.Kind != reach.GatewayClient {
			continue
		}
		x.indexed.Add(client.ID)
		for _, workload := range WorkloadNames(client) {
			x.byWorkload[workload] = append(x.byWorkload[workload], client.ID)
			namespace, _, _ := strings.Cut(workload, "/")
			for _, spelling := range naming.Spellings(workload) {
				for _, host := range sent[spelling] {
					x.byHost.Add(w.base.names.Destination(host, 0, namespace), client.ID)
				}
			}
		}
	}
	return x
}
