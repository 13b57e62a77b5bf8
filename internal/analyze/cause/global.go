package cause

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// notShared explains why ambient mode withholds the endpoints of a Service in other clusters from a proxy (AMC-3 to AMC-9).
func (f *Finder) notShared(p *mesh.Proxy, svc *mesh.Service, rows []*mesh.Endpoint) (out []result.Cause) {
	view := p.View
	if !view.SharesGlobalServices() {
		return nil
	}
	if view.HasOnlyLocalEndpoints(svc) {
		c := view.ScopeCause(svc)
		c.Word = NoEndpoint
		c.Text += ". With AMBIENT_ENABLE_MULTI_NETWORK, no proxy in cluster " + view.Cluster +
			" receives its endpoints in cluster " + rows[0].Cluster
		return []result.Cause{c}
	}
	for _, remote := range view.Ambient.Remotes {
		if !slices.ContainsFunc(rows, func(e *mesh.Endpoint) bool { return e.Cluster == remote.Cluster }) {
			continue
		}
		if c, found := f.notSharedBy(p, svc.In(remote.Cluster), remote, rows); found {
			c.Word = NoEndpoint
			out = append(out, c)
		}
	}
	return out
}

// notSharedBy returns what keeps a proxy from the endpoints of one remote cluster. That cluster's Service can be nil.
func (f *Finder) notSharedBy(p *mesh.Proxy, own *mesh.Service, remote *mesh.View, rows []*mesh.Endpoint) (c result.Cause, found bool) {
	view, network := p.View, remote.Ambient.Network
	isZtunnel := p.IsPlain() && mesh.IsAmbient(p.Pod)
	hasGateway := slices.ContainsFunc(view.Ambient.Gateways, func(g mesh.AmbientGateway) bool { return g.Network == network })
	hasAmbientPods := slices.ContainsFunc(rows, func(e *mesh.Endpoint) bool { return e.Cluster == remote.Cluster && e.Ambient })
	switch {
	case own == nil, p.IsPlain() && !isZtunnel:
		return c, false
	case isZtunnel && !view.IsGlobal(own):
		c = view.ScopeCause(own)
		c.Text += ". Other clusters therefore cannot use its pods in cluster " + remote.Cluster
	case network == view.Ambient.Network:
		return c, false
	case p.Kind == mesh.SidecarProxy && !isZtunnel:
		c = result.Cause{Object: own.Ref, Text: "the pods are in network " + network + ". A sidecar reaches another network only through " +
			"a gateway for Istio mutual TLS (port 15443), and only pods with a sidecar"}
	case p.Kind == mesh.RouterProxy && view.Behaviours.GatewaysByProtocol && !hasAmbientPods: // the gateway does not use HBONE
		return c, false
	case p.IsIngress() && !view.Flags.IngressMultiNetwork:
		c = istiodVariable(view, "AMBIENT_ENABLE_MULTI_NETWORK_INGRESS", network)
	case p.Kind == mesh.WaypointProxy && !view.Flags.WaypointMultiNetwork:
		c = istiodVariable(view, "AMBIENT_ENABLE_MULTI_NETWORK_WAYPOINT", network)
	case !hasGateway:
		c = missingAmbientGateway(own, remote)
	default:
		return c, false
	}
	return c, true
}

// podsWithoutService returns the cause if a global Service's pods run in a cluster that does not define the Service.
func (f *Finder) podsWithoutService(view *mesh.View, svc *mesh.Service) (out []result.Cause) {
	if len(view.GlobalDefinitions(svc)) == 0 || len(svc.Selector) == 0 {
		return nil
	}
	key := snapshot.Key{Kind: "Service", Namespace: svc.Namespace, Name: svc.ObjectName}
	for _, c := range view.Clusters {
		pods := c.Snapshot.Pods
		for i := range pods {
			if pods[i].Namespace == svc.Namespace && snapshot.Selects(svc.Selector, pods[i].Labels) && !c.Snapshot.Has(key) {
				out = append(out, result.Cause{Object: f.Owner(&pods[i]), Word: NoEndpoint, Text: "these pods match the selector, but cluster " +
					c.Name + " has no Service " + svc.Namespace + "/" + svc.ObjectName + ". Each cluster shares only the pods of its own Services"})
				break
			}
		}
	}
	return out
}

func istiodVariable(view *mesh.View, name, network string) result.Cause {
	c := result.Cause{Field: "env[" + name + "]", Text: "the pods are in network " + network + ", which this proxy reaches only if " +
		name + " is true"}
	if view.Istiod != nil {
		c.Object = view.Istiod.Ref()
	}
	return c
}

// missingAmbientGateway explains why istiod knows no east-west gateway for the network of a remote cluster's Service (AMC-4).
func missingAmbientGateway(svc *mesh.Service, remote *mesh.View) result.Cause {
	const label = "topology.istio.io/network"
	network := remote.Ambient.Network
	gateways := remote.EastWestGateways()
	switch {
	case len(gateways) == 0:
		object := svc.Ref
		if system := remote.Namespaces[remote.Namespace]; system != nil { // its label names the network
			object = system.Ref()
		}
		return result.Cause{Object: object, Text: "the pods are in network " + network + ", which has no east-west gateway. " +
			"Add a Gateway of the class istio-east-west with the label " + label + "=" + network}
	case gateways[0].Labels[label] != network:
		return result.Cause{Object: gateways[0].Ref(), Field: "metadata.labels[" + label + "]", Text: "this label does not name network " +
			network + ", which is the label of namespace " + remote.Namespace + " in cluster " + remote.Cluster + ". Use one name in both labels"}
	}
	return result.Cause{Object: gateways[0].Ref(), Field: "spec.listeners", Text: "istiod ignores this east-west gateway. " +
		"It needs an address, and an HBONE listener with TLS mode Terminate"}
}
