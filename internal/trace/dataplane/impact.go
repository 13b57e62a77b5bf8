package dataplane

import (
	"net/netip"
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Impact bounds the destinations that a change of Istio configuration can affect. It compares the two audits once, which costs much
// less than a Fingerprint for each destination. Without it and lint's focus, which needs it, a diff of one policy takes 1.6 times
// the CPU time on a fifth of bigmesh's large mesh.
//
// A pod is affected if its inbound configuration differs, or if it can open connections for a request, as a gateway does. An Envoy
// cluster is affected if it differs, or if it has an endpoint other than an unaffected pod or an external name. A virtual host or
// a filter chain is affected if it differs or leads to an affected cluster. A Service or an external ServiceEntry is spared if its
// requests can meet none of these.
type Impact struct {
	network *Network // the head
	none    bool     // see SparesAll
	pods    map[*Pod]bool
	// targets has the domains, server names and addresses of affected virtual hosts, filter chains and listeners.
	// The host "*" stands for the whole port.
	targets   map[hostPort]bool
	wildcards []hostPort // the suffixes of wildcard domains
}

type hostPort struct {
	host string
	port int
}

// NewImpact returns nil if the change can affect any destination. Otherwise, the meshes have the same pods and Services.
// It treats the pods of the given namespaces as affected.
func NewImpact(base, head *Network, edited edits.List, namespaces ...string) *Impact {
	if base.configs.audit == nil || head.configs.audit == nil || !edited.Complete || !edited.Kept.Has(edits.Topology) {
		return nil
	}
	for _, object := range edited.Changed {
		if object.Kind == "PeerAuthentication" {
			namespaces = append(slices.Clip(namespaces), object.Namespace)
		}
	}
	before, after := base.pods().all, head.pods().all
	isRoot := func(view *mesh.View) bool { return slices.Contains(namespaces, view.RootNamespace) }
	// The networks can make different assumptions about NetworkPolicies and start-up.
	sameEgress := func(old, pod *Pod) bool { return base.egressDigest(old) == head.egressDigest(pod) }
	if len(before) != len(after) || slices.ContainsFunc(head.Mesh.Views, isRoot) || !slices.EqualFunc(base.Pods(), head.Pods(), sameEgress) {
		return nil
	}
	if len(edited.Changed)+len(namespaces) == 0 {
		return &Impact{none: true}
	}
	x := &Impact{network: head, pods: map[*Pod]bool{}, targets: map[hostPort]bool{}}
	scopes := map[[2]*result.Scope]bool{}
	hasAuthorizer, patches := customPolicies(base.Mesh, head.Mesh), diversions{}
	for i := range after {
		old, pod := &before[i], &after[i]
		if pod.Ambient || pod.IsWaypoint() || old.Name != pod.Name || old.HasProxy() != pod.HasProxy() {
			return nil
		}
		if pod.relays() || slices.Contains(namespaces, pod.Namespace) {
			x.pods[pod] = true
		}
		if !pod.HasProxy() || pod.relays() {
			continue
		}
		_, oldGroup := base.AuditedGroup(old.proxy)
		_, group := head.AuditedGroup(pod.proxy)
		diverted := patches.of(EnvoyFiltersOf(pod.proxy))
		if oldGroup == nil || group == nil || diverted.outbound {
			return nil
		}
		lacksCluster := len(base.blockedCallouts(old))+len(head.blockedCallouts(pod)) > 0
		callsOut := diverted.any || lacksCluster || hasAuthorizer(pod.proxy)
		if callsOut || !sameResources(&oldGroup.Resources, &group.Resources) {
			x.pods[pod] = true
		}
		if pair := [2]*result.Scope{base.configs.scopes[oldGroup.Scope], head.configs.scopes[group.Scope]}; !scopes[pair] {
			if scopes[pair] = true; base.rejectsOutbound(old) || head.rejectsOutbound(pod) {
				return nil
			}
		}
	}
	outbound := newOutboundComparer(x)
	for pod := range x.pods {
		for _, target := range pod.Proxy().Targets {
			outbound.hosts[target.Service.Host] = true
		}
	}
	for pair := range scopes {
		if !outbound.addClusters(&pair[0].Resources, &pair[1].Resources) {
			return nil
		}
	}
	for pair := range scopes {
		if !outbound.addScope(&pair[0].Resources, &pair[1].Resources) {
			return nil
		}
	}
	return x
}

// SparesAll reports whether the meshes have the same resources, so that no request can differ. The Impact can be nil.
func (x *Impact) SparesAll() bool { return x != nil && x.none }

func (n *Network) rejectsOutbound(pod *Pod) bool {
	if n.RejectionRisk(pod.proxy) == (Risk{}) {
		return false
	}
	key, load := n.configs.source(pod.proxy, false)
	return len(n.lazyEnvoyOf(pod.proxy, key, load).rejections())+len(n.undecodableAt(pod)) > 0
}

// customPolicies returns a test for the proxies that consult an external authorizer in any of the meshes.
func customPolicies(meshes ...*mesh.Mesh) func(*mesh.Proxy) bool {
	var custom []*snapshot.Config[*security.AuthorizationPolicy]
	for _, m := range meshes {
		for i := range m.Snapshot.AuthorizationPolicies {
			if policy := &m.Snapshot.AuthorizationPolicies[i]; policy.Spec.GetAction() == security.AuthorizationPolicy_CUSTOM {
				custom = append(custom, policy)
			}
		}
	}
	return func(p *mesh.Proxy) bool {
		return slices.ContainsFunc(custom, func(policy *snapshot.Config[*security.AuthorizationPolicy]) bool {
			return (policy.Namespace == p.Namespace || policy.Namespace == p.View.RootNamespace) && scope.Attaches(policy.Spec, policy.Namespace, p)
		})
	}
}

// Spares reports whether every client has the same Fingerprint for a host and port in both meshes. The Impact can be nil.
func (x *Impact) Spares(host string, port int) bool {
	if x == nil || x.none {
		return x.SparesAll()
	}
	if x.targets[hostPort{host, port}] || x.targets[hostPort{"*", port}] ||
		slices.ContainsFunc(x.wildcards, func(w hostPort) bool { return w.port == port && strings.HasSuffix(host, w.host) }) {
		return false
	}
	n := x.network
	if n.isExternalName(host) {
		return x.sparesEntry(host, port)
	}
	name, rest, _ := strings.Cut(host, ".")
	namespace, _, _ := strings.Cut(rest, ".")
	svc := n.services().byName[objectName{namespace, name}]
	if svc == nil || svc.IsAlias() || len(svc.ClusterIPs) == 0 || svc.Port(port) == nil || n.Host(svc) != host ||
		slices.ContainsFunc(n.Mesh.Views, func(view *mesh.View) bool { return view.KubernetesHost(name, namespace) != host }) {
		return false
	}
	return !slices.ContainsFunc(svc.ClusterIPs, func(a netip.Addr) bool {
		return x.targets[hostPort{a.String(), port}] || n.services().byAddress[a] != svc || n.pods().byAddress[a] != nil
	}) && !slices.ContainsFunc(svc.endpoints(svc.Port(port)), func(e calls.Endpoint) bool { return x.affects(e.Address.Addr()) })
}

// affects reports whether an address belongs to anything other than an unaffected pod.
func (x *Impact) affects(address netip.Addr) bool {
	pod := x.network.pods().byAddress[address]
	return pod == nil || x.pods[pod]
}
