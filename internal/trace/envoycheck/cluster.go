package envoycheck

import (
	"net/netip"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
)

// checkEndpoints follows Envoy's logical_dns_cluster.cc, and resolveProtoAddress in upstream_impl.cc.
func checkEndpoints(c *clusterv3.Cluster) *Problem {
	localities := c.GetLoadAssignment().GetEndpoints()
	if c.GetType() == clusterv3.Cluster_LOGICAL_DNS && (len(localities) != 1 || len(localities[0].GetLbEndpoints()) != 1) {
		return problemf("", "a LOGICAL_DNS cluster must have exactly one endpoint; use STRICT_DNS for multiple endpoints")
	}
	if c.GetType() != clusterv3.Cluster_STATIC || c.GetClusterType() != nil {
		return nil
	}
	for _, locality := range localities {
		for _, endpoint := range locality.GetLbEndpoints() {
			socket := endpoint.GetEndpoint().GetAddress().GetSocketAddress()
			if _, err := netip.ParseAddr(socket.GetAddress()); err != nil && socket != nil && socket.GetResolverName() == "" {
				return problemf("", "a STATIC cluster needs IP addresses, but endpoint %q is not an IP address; use STRICT_DNS "+
					"for host names", socket.GetAddress())
			}
		}
	}
	return nil
}

// checkLoadBalancer follows Envoy's original_dst_cluster.cc and cluster_manager_impl.cc.
func checkLoadBalancer(c *clusterv3.Cluster) *Problem {
	if c.GetType() == clusterv3.Cluster_ORIGINAL_DST && c.GetLbPolicy() != clusterv3.Cluster_CLUSTER_PROVIDED {
		return problemf("", "an ORIGINAL_DST cluster must have the lb_policy CLUSTER_PROVIDED, not %s", c.GetLbPolicy())
	}
	if c.GetType() != clusterv3.Cluster_ORIGINAL_DST && c.GetLbPolicy() == clusterv3.Cluster_CLUSTER_PROVIDED &&
		c.GetClusterType() == nil && c.GetLoadBalancingPolicy() == nil {
		return problemf("", "the lb_policy is CLUSTER_PROVIDED, but a cluster of type %s provides no load balancer", c.GetType())
	}
	return nil
}
