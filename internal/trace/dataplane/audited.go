package dataplane

import (
	"hash/maphash"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// AuditedGroup returns the audit that has the messages of a proxy, and the proxy's group in it.
// Both are nil if the network builds that configuration itself.
func (n *Network) AuditedGroup(proxy *mesh.Proxy) (*result.Audit, *result.Group) {
	if computed := n.configs.audit; computed != nil && !proxy.IsPlain() {
		if audited := computed.Find(proxy.Namespace, proxy.Name); audited != nil {
			return computed, n.configs.groups[audited.Group]
		}
	}
	return nil, nil
}

// clusterDigests returns a function for calls.Proxy.ClusterDigest. It reuses the digests of an audit, and
// computes the same values for resources that have none.
func clusterDigests(clusters, assignments []*result.Resource) func(*clusterv3.Cluster, *endpointv3.ClusterLoadAssignment) uint64 {
	return func(c *clusterv3.Cluster, a *endpointv3.ClusterLoadAssignment) uint64 {
		digests := [2]result.Digest{auditedDigest(clusters, c.GetName(), c), auditedDigest(assignments, a.GetClusterName(), a)}
		if digests[0] == 0 {
			digests[0] = envoy.Digests(true).Of(c)
		}
		if digests[1] == 0 && a != nil {
			digests[1] = envoy.Digests(true).Assignment(a)
		}
		return maphash.Comparable(seed, digests)
	}
}

// auditedDigest returns 0 if it does not find the message. A long list must be sorted by name.
func auditedDigest(list []*result.Resource, name string, message any) result.Digest {
	const short = 16
	if len(list) > short {
		i, _ := slices.BinarySearchFunc(list, name, func(r *result.Resource, name string) int { return strings.Compare(r.Name, name) })
		list = list[i:min(i+1, len(list))]
	}
	for _, r := range list {
		if r.Message == message {
			return r.Digest
		}
	}
	return 0
}

// HasPortCluster reports whether a proxy receives the cluster for one port of a host.
func (n *Network) HasPortCluster(proxy *mesh.Proxy, host string, port int) bool {
	_, outbound := n.configs.source(proxy, false)
	return xdslist.Find(outbound().CDS, envoy.OutboundCluster(port, "", host)) != nil
}

// HasCluster reports whether a proxy receives a cluster for any port of a host.
func (n *Network) HasCluster(proxy *mesh.Proxy, host string) bool {
	_, outbound := n.configs.source(proxy, false)
	clusters := outbound().CDS
	for _, svc := range proxy.View.ServicesByHost(host) {
		for _, port := range svc.Ports {
			if xdslist.Find(clusters, envoy.OutboundCluster(port.Number, "", host)) != nil {
				return true
			}
		}
	}
	return false
}
