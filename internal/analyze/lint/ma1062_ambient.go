package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

// checkMissingAmbientGateways reports the networks without an east-west gateway that have all the pods of a global Service (AMC-5).
func (p *Pass) checkMissingAmbientGateways(view *mesh.View) {
	if !view.SharesGlobalServices() {
		return
	}
	for _, remote := range view.Ambient.Remotes {
		network, system := remote.Ambient.Network, remote.Namespaces[remote.Namespace]
		if system == nil || network == "" || len(remote.EastWestGateways()) > 0 { // see checkAmbientNetwork
			continue
		}
		services := wds.Of(view).Services
		i := slices.IndexFunc(services, func(s *wds.Service) bool {
			return len(s.Endpoints) == 0 && slices.Contains(s.UnreachableNetworks, network)
		})
		switch {
		case i < 0:
		case !p.Ways.Network().In(remote.Home.RemoteName()).Inventory().Complete():
			p.NotJudged(system.Ref(), "network %s has no east-west gateway in the input, and cluster %s needs one to reach %s",
				network, view.Cluster, services[i].Hostname)
		default:
			p.Report(result.Finding{
				Object: system.Ref(), Field: "metadata.labels[" + networkLabel + "]", Symptom: "closed connections for clients in other networks",
				Message: "network " + network + " has no east-west gateway",
				Cause: fmt.Sprintf("Cluster %s cannot reach the pods of %s. Add a Gateway of the class istio-east-west with this label.",
					view.Cluster, services[i].Hostname),
			})
		}
	}
}

// checkIngressNetworks reports the routes of ingress gateways to global Services that have pods only in other networks (AMC-9).
func (p *Pass) checkIngressNetworks() {
	for i := range p.Audit.Scopes {
		s := &p.Audit.Scopes[i]
		groups := p.groups[s.ID]
		if groups[0].Kind != result.Router {
			continue
		}
		ingress := p.Proxy(groups[0])
		if !ingress.View.SharesGlobalServices() || !ingress.IsIngress() || ingress.View.Flags.IngressMultiNetwork {
			continue
		}
		for _, r := range p.routingResources(s) {
			for j := range r.Parts {
				p.checkIngressRoutes(s, ingress, &r.Parts[j])
			}
		}
	}
}

func (p *Pass) checkIngressRoutes(s *result.Scope, ingress *mesh.Proxy, part *result.Part) {
	for _, to := range part.To {
		cluster := strings.TrimPrefix(to, "cluster ")
		name, assigned := envoy.ParseClusterName(cluster), named(s.Resources.EDS, cluster)
		if cluster == envoy.SNICluster(name.Port, name.Subset, name.Host) { // other networks use it only for this network's pods
			continue
		}
		svc := p.Causes.Service(ingress, name.Host)
		if part.By.IsZero() || svc == nil || assigned == nil || assigned.Endpoints > 0 || len(ingress.View.GlobalDefinitions(svc)) == 0 {
			continue
		}
		rows := ingress.View.EndpointsByPort(svc, name.Port)
		if len(rows) == 0 || slices.ContainsFunc(rows, func(e *mesh.Endpoint) bool { return e.Network == ingress.Network }) {
			continue
		}
		choosesByEndpoint := ingress.View.Behaviours.GatewaysByProtocol
		if choosesByEndpoint && !slices.ContainsFunc(rows, func(e *mesh.Endpoint) bool { return e.Ambient }) {
			continue // the variable applies only to HBONE
		}
		for _, route := range p.routeOwners(part, cluster) {
			p.Report(result.Finding{
				Object: route, Symptom: "503 UH (no healthy upstream)",
				Message: "the ingress gateway cannot reach " + name.Host + " in network " + rows[0].Network,
				Cause: "The Service has no pods in the gateway's network. An ingress gateway uses east-west gateways only if istiod has " +
					"AMBIENT_ENABLE_MULTI_NETWORK_INGRESS=true.",
			}, p.groups[s.ID]...)
		}
	}
}
