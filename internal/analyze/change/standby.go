package change

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// maxStandbyClients limits how many workloads of one cluster are tried as the client of a service port.
const maxStandbyClients = 3

// warnBrokenStandby adds a warning for each service whose standby endpoints in another cluster can no longer be reached.
// The client's configuration does not show this: the cause is in the path, such as an east-west gateway or a policy.
func (a *Analysis) warnBrokenStandby(warned map[string]bool) {
	base := a.networks[reach.Base]
	if !base.Mesh.Multicluster() {
		return
	}
	for _, c := range base.Mesh.Clusters {
		var clients []*dataplane.Pod
		byNamespace, seen := map[string][]*dataplane.Pod{}, map[string]bool{}
		for _, pod := range base.Pods() {
			if pod.HasProxy() && pod.Proxy().Home == c && pod.Proxy().Kind == mesh.SidecarProxy && !seen[workloadName(pod)] &&
				(a.selected == nil || a.selected.has(pod)) {
				seen[workloadName(pod)] = true
				clients, byNamespace[pod.Namespace] = append(clients, pod), append(byNamespace[pod.Namespace], pod)
			}
		}
		if len(clients) == 0 {
			continue
		}
		view := clients[0].Proxy().View
		for _, svc := range view.Services {
			for _, port := range svc.Ports {
				if !warned[svc.Host] && spansClusters(view.EndpointsByPort(svc, port.Number)) {
					r := dataplane.Request{Scheme: dataplane.SchemeOf(port.Protocol), Host: svc.Host, Port: port.Number}
					warned[svc.Host] = a.checkStandby(&r, byNamespace[svc.Namespace]) || a.checkStandby(&r, clients)
				}
			}
		}
	}
}

func spansClusters(endpoints []*mesh.Endpoint) bool {
	return slices.ContainsFunc(endpoints, func(e *mesh.Endpoint) bool { return e.Cluster != endpoints[0].Cluster })
}

// checkStandby warns if a request from one of the first clients fails at every standby endpoint, and did not before.
func (a *Analysis) checkStandby(r *dataplane.Request, clients []*dataplane.Pod) (warned bool) {
	succeeds := func(p dataplane.Path) bool { return p.Outcome.Succeeded() }
	for _, client := range clients[:min(len(clients), maxStandbyClients)] {
		r.Source = client.Source()
		if !slices.ContainsFunc(standbyPaths(a.networks[reach.Base], r), succeeds) {
			continue
		}
		if after := standbyPaths(a.networks[reach.Head], r); len(after) > 0 && !slices.ContainsFunc(after, succeeds) {
			a.warn(nil, fmt.Sprintf("Requests from %s to %s can no longer fail over to another cluster, so they will fail if cluster %s is down. "+
				"After a failover, they would have this outcome: %s.",
				workloadName(client), r.Host, client.Proxy().Home.Name, problemText(&dataplane.Worst(after).Outcome)))
			return true
		}
	}
	return false
}

// standbyPaths returns the paths of a working request after a failover. A client that the mesh lacks has none.
func standbyPaths(n *dataplane.Network, r *dataplane.Request) []dataplane.Path {
	paths, _ := n.Trace(*r)
	for i := range paths {
		if paths[i].Outcome.Succeeded() {
			return n.TraceStandby(&paths[i])
		}
	}
	return nil
}
