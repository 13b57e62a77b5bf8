package dataplane

import (
	"cmp"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// UnaddressedGateways returns, by network, the Service of an east-west gateway that istiod ignores because it has no
// external address (NET-3). It omits the networks that have another gateway.
func (n *Network) UnaddressedGateways() map[string]result.Cause {
	causes := map[string]result.Cause{}
	if len(n.clusters) < 2 {
		return causes
	}
	for _, svc := range n.Services() {
		network := svc.Labels["topology.istio.io/network"]
		port, _ := strconv.Atoi(cmp.Or(svc.Labels["networking.istio.io/gatewayPort"], "15443"))
		if network == "" || svc.Port(port) == nil {
			continue
		}
		snap := n.Mesh.Snapshot.In(svc.Cluster)
		hasAddress := len(svc.Spec.ExternalIPs)+len(snap.Balancers[svc.Namespace+"/"+svc.Name]) > 0
		getsAddress := svc.Spec.Type == corev1.ServiceTypeLoadBalancer && !snap.Running()
		hasGateway := slices.ContainsFunc(n.Mesh.Views, func(view *mesh.View) bool {
			return slices.ContainsFunc(view.NetworkGateways(), func(g mesh.NetworkGateway) bool { return g.Network == network })
		})
		if !hasAddress && !getsAddress && !hasGateway {
			causes[network] = result.Cause{Object: svc.Ref(), Field: "spec.type", Text: "istiod ignores this east-west gateway, because " +
				"its Service has no external address. Use a load balancer, externalIPs, or type NodePort with the annotation " +
				"traffic.istio.io/nodeSelector"}
		}
	}
	return causes
}
