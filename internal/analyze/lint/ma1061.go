package lint

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// istiod sends clients the east-west gateway's address whether or not that gateway exposes the destination (NET-11).
// Meshes often expose only some Services, so the rule covers only the destinations of routes.
var notExposedAcrossNetworks = &Rule{
	ID: "MA1061", Name: "not-exposed-across-networks", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service", "Pod", "EndpointSlice", "Gateway", "DestinationRule"},
	Run: func(p *Pass) {
		if !p.Mesh.Multicluster() {
			return
		}
		network := p.Ways.Network()
		unexposed, gateways, clients := network.UnexposedClusters(), map[string]*dataplane.Service{}, map[string][]*result.Group{}
		for s, proxy := range p.scopes() {
			for cluster, gateway := range unexposed(network.PodOf(proxy)) {
				gateways[cluster], clients[cluster] = gateway, append(clients[cluster], p.groups[s.ID]...)
			}
		}
		for _, cluster := range slices.Sorted(maps.Keys(gateways)) {
			route, routed := p.routedBy(cluster)
			routed = slices.DeleteFunc(routed, func(g *result.Group) bool { return !slices.Contains(clients[cluster], g) })
			if len(routed) > 0 {
				p.reportUnexposed(envoy.ParseClusterName(cluster), gateways[cluster], route, routed)
			}
		}
	},
}

func (p *Pass) reportUnexposed(to envoy.ClusterName, gateway *dataplane.Service, route result.Ref, clients []*result.Group) {
	destination := fmt.Sprintf("%s:%d", to.Host, to.Port)
	checks := "Check that a Gateway with TLS mode AUTO_PASSTHROUGH covers the host, and that the Service is exported to the gateway."
	if to.Subset != "" {
		destination = "subset " + to.Subset + " of " + destination
		checks += " The gateway also needs the DestinationRule that defines the subset. Apply it in the cluster that runs the gateway's istiod."
	}
	p.Report(result.Finding{
		Object: gateway.Ref(), Symptom: "503 UF",
		Message: "the east-west gateway does not expose " + destination,
		Cause: fmt.Sprintf("%s routes to this destination, "+
			"and some of the destination's pods are reachable only through the east-west gateway. %s", refText(route), checks),
	}, clients...)
}
