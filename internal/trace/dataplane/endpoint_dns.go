package dataplane

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// endpointDNSHop resolves an endpoint that names a Kubernetes Service, as a ServiceEntry or an EnvoyFilter can.
type endpointDNSHop struct{}

func (endpointDNSHop) forward(n *Network, f *Flow) (branches []branch) {
	answer, _ := n.resolveEndpoint(f.From, f.Endpoint)
	step := Step{Object: answer.Object}
	if answer.Failure != "" && len(f.authorizers) == 0 {
		return finish(step, EndpointNotResolved)
	} else if answer.Failure != "" {
		return finish(step, answer.Failure)
	}
	for _, group := range n.groupReplicas(answer.Records) {
		next, flow := n.connect(*f.to(resolvedAddress(group.endpoint, f.Endpoint)))
		branches = append(branches, branch{group.share, &step, next, flow})
	}
	return branches
}

// inspect has nothing to add: see inspectNamedEndpoints.
func (endpointDNSHop) inspect(*Network, *Flow, *Fingerprint) {}

// resolveEndpoint looks up the DNS name of an endpoint. inCluster is false if the input does not show where the name leads.
func (n *Network) resolveEndpoint(proxy *Pod, e *calls.Endpoint) (answer Answer, inCluster bool) {
	if e == nil || e.Name == "" || upstreamPort(e) == 0 {
		return answer, false
	}
	resolver := proxy
	if proxy.Ambient { // ztunnel uses its own pod's search path
		resolver = &Pod{Pod: &snapshot.Pod{IPs: proxy.IPs}, view: proxy.view, home: proxy.home}
		resolver.Cluster, resolver.Namespace = proxy.Cluster, proxy.view.RootNamespace
	}
	answer = n.Resolve(resolver, e.Name, int(upstreamPort(e)))
	if answer.Registered != nil {
		for _, backend := range proxy.view.EndpointsOfAllPorts(answer.Registered) {
			if backend.Labels.Include(map[string]string{snapshot.PlaceholderLabel: "true"}) {
				return answer, false
			}
		}
	}
	// The node's search domains may resolve a name that has a single label, but ztunnel cannot reach a Service by such a name.
	isService := func(s *Service) bool { return s.Name == e.Name }
	if proxy.Ambient && answer.Failure != "" && slices.ContainsFunc(n.services().all, isService) {
		return answer, true
	}
	return answer, answer.Service != nil || answer.Failure == NoSuchHost && strings.Contains(e.Name, ".")
}

// upstreamPort returns the port of an endpoint of Envoy or ztunnel.
func upstreamPort(e *calls.Endpoint) uint16 { return cmp.Or(uint16(endpointPort(e)), e.Address.Port()) }

func resolvedAddress(record, named *calls.Endpoint) netip.AddrPort {
	return netip.AddrPortFrom(record.Address.Addr(), upstreamPort(named))
}

// inspectNamedEndpoints adds everything behind the endpoints of a cluster that name a Service.
func (n *Network) inspectNamedEndpoints(f *Flow, cluster *calls.ClusterSurvey, fp *Fingerprint) {
	if cluster.HasNamedEndpoints() {
		n.inspectNames(f, n.groupReplicas(cluster.Endpoints(&f.Call)), fp)
	}
}

func (n *Network) inspectNames(f *Flow, groups []replicaGroup, fp *Fingerprint) {
	for _, group := range groups {
		answer, inCluster := n.resolveEndpoint(f.At, group.endpoint)
		if !inCluster {
			continue
		}
		fp.addText(string(answer.Failure))
		for _, record := range n.groupReplicas(answer.Records) {
			fp.postpone(relay{cluster: n.cluster, address: resolvedAddress(record.endpoint, group.endpoint)})
		}
	}
}

// unresolvedOutcome returns the response of a proxy whose cluster has no address.
func unresolvedOutcome(proxy *Step, o Outcome) Outcome {
	if o.Fate, o.Flag, o.Cluster = Rejected, "UH", proxy.Outcome.Cluster; !proxy.Envoy.Upstream.Connection {
		o.Status = http.StatusServiceUnavailable
	}
	return o
}
