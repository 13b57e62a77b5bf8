package dataplane

import (
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// clustersAtRisk narrows Risk.Clusters: a patch that adds a cluster or selects one service leaves the clusters of other services valid.
func (n *Network) clustersAtRisk(proxy *mesh.Proxy) func(name string) bool {
	all := n.HasValidator() || n.riskOfView(proxy.View).Clusters
	var names, hosts []string // the empty host selects every cluster
	for _, filter := range EnvoyFiltersOf(proxy) {
		for _, p := range filter.Spec.GetConfigPatches() {
			operation, match := p.GetPatch().GetOperation(), p.GetMatch().GetCluster()
			if p.GetApplyTo() != networking.EnvoyFilter_CLUSTER || operation == networking.EnvoyFilter_Patch_REMOVE {
				continue
			}
			names = append(names, match.GetName(), p.GetPatch().GetValue().GetFields()["name"].GetStringValue())
			if operation != networking.EnvoyFilter_Patch_ADD && match.GetName() == "" {
				hosts = append(hosts, match.GetService())
			}
		}
	}
	return func(name string) bool {
		hasHost := func(host string) bool { return strings.HasSuffix(name, host) }
		return all || !strings.HasPrefix(name, "outbound|") || slices.Contains(names, name) || slices.ContainsFunc(hosts, hasHost)
	}
}
