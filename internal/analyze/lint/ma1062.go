package lint

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const networkLabel = "topology.istio.io/network"

// A pod without a network label is in the network of istiod's namespace, and a gateway leads to the network on its Service (NET-3).
var networkLabelsContradict = &Rule{
	ID: "MA1062", Name: "network-labels-contradict", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Namespace", "Service", "Pod"},
	Run: func(p *Pass) {
		unaddressed := p.Ways.Network().UnaddressedGateways()
		for _, network := range slices.Sorted(maps.Keys(unaddressed)) {
			c := unaddressed[network]
			p.Report(result.Finding{
				Object: c.Object, Field: c.Field, Symptom: "503 UF for clients in other networks",
				Message: "network " + network + " has no usable east-west gateway", Cause: sentence(c.Text),
			})
		}
		p.checkIngressNetworks()
		for _, view := range p.Mesh.Views {
			p.checkAmbientNetwork(view)
			p.checkMissingAmbientGateways(view)
			for _, g := range view.NetworkGateways() {
				// A Service without a selector can stand for the gateway of another cluster.
				if g.Service == nil || len(g.Service.Selector) == 0 || view.SharesGlobalServices() && isOfAmbientGateway(g.Service) {
					continue
				}
				cluster := p.input().In(g.Object.Cluster)
				system := snapshot.Find(cluster.Namespaces, snapshot.Key{Kind: "Namespace", Name: view.Namespace})
				if system == nil || system.Labels[networkLabel] == "" || system.Labels[networkLabel] == g.Network {
					continue
				}
				if slices.ContainsFunc(cluster.Pods, func(pod snapshot.Pod) bool {
					return pod.Labels[networkLabel] == g.Network && !snapshot.Selects(g.Service.Selector, pod.Labels)
				}) {
					continue // the cluster spans several networks
				}
				p.Report(result.Finding{
					Object: system.Ref(), Field: "metadata.labels[" + networkLabel + "]", Symptom: "503 UF for clients in other networks",
					Message: fmt.Sprintf("the cluster is in network %s, but its east-west gateway is in %s", system.Labels[networkLabel], g.Network),
					Cause: fmt.Sprintf("%s leads only to pods in network %s, and this cluster has none. Clients in other clusters skip the "+
						"gateway and connect to pod addresses. Use the same network name in both labels.", refText(g.Object), g.Network),
				})
			}
		}
	},
}

func isOfAmbientGateway(s *mesh.Service) bool {
	return s.Labels["gateway.istio.io/managed"] == "istio.io-eastwest-controller"
}

// checkAmbientNetwork reports the ambient east-west gateways that other clusters cannot use, and an installation for
// another network than the cluster's (AMC-2, AMC-4).
func (p *Pass) checkAmbientNetwork(view *mesh.View) {
	system := view.Namespaces[view.Namespace]
	if !view.SharesGlobalServices() || view.Ambient.Network == "" {
		return
	}
	const symptom = "closed connections for clients in other networks"
	const field = "metadata.labels[" + networkLabel + "]"
	network := view.Ambient.Network
	if declared := view.ContradictingNetwork(); declared != "" {
		p.Report(result.Finding{
			Object: system.Ref(), Field: field, Symptom: symptom,
			Message: fmt.Sprintf("the cluster is in network %s, but Istio is installed for %s", network, declared),
			Cause:   "This label sets the network of ambient workloads, and global.network sets that of ztunnel. Use the same name in both.",
		})
		return
	}
	usable := view.OwnGateways()
	for _, gateway := range view.EastWestGateways() {
		f := result.Finding{Object: gateway.Ref(), Symptom: symptom}
		switch own := gateway.Labels[networkLabel]; {
		case own != network:
			f.Field = field
			f.Message = fmt.Sprintf("the cluster is in network %s, but its east-west gateway is in %s", network, cmp.Or(own, "no network"))
			f.Cause = "Other networks have no way to this cluster's pods. Give the Gateway the label of namespace " + view.Namespace + "."
		case gateway.Address != "" && !slices.ContainsFunc(usable, func(g mesh.AmbientGateway) bool { return g.Key() == gateway.Key() }):
			f.Field = "spec.listeners"
			f.Message = "network " + network + " has no usable east-west gateway"
			f.Cause = "istiod uses this Gateway only if it has an HBONE listener with TLS mode Terminate."
		default:
			continue
		}
		p.Report(f)
	}
}
