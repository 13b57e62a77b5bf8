package mesh

import (
	"cmp"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// findMissingClusters records whether the mesh appears to have clusters that are not in the input.
func (v *View) findMissingClusters(g *gaps) {
	for _, gap := range v.Clusters[0].Snapshot.Gaps {
		if gap.Object.Kind == snapshot.ClusterKind {
			v.MissingClusters = &result.Cause{Text: "remote cluster " + gap.Object.Name + " could not be read"}
			return
		}
	}
	if v.Home.IgnoresConfig() && hasIstioConfig(v.Home.Snapshot) {
		g.add(result.Gap{Kind: result.Assumed, All: true, Counted: true,
			Text: "this cluster is installed with Istio's remote profile, so istiod ignores the Istio resources in it. " +
				"The analysis assumes that the primary cluster has the same resources. Add the primary cluster with --remote"})
	}
	for _, c := range v.Clusters[1:] {
		if v.Istiod == nil && !c.Primary && c.Snapshot.Membership().Role != snapshot.RoleRemote && hasIstioConfig(c.Snapshot) {
			g.add(result.Gap{Kind: result.Assumed, All: true, Counted: true,
				Text: "the Istio resources of cluster " + c.Name + " are ignored, because the input contains no istiod for that cluster. " +
					"Add each cluster's Istio installation to the input"})
		}
		if slices.ContainsFunc(c.Snapshot.Gaps, hidesEndpoints) {
			v.MissingClusters = &result.Cause{Text: "part of remote cluster " + c.Name + " could not be read"}
			return
		}
	}
	if v.Clusters[0].Snapshot.Remotes != nil { // also if empty, as when a diff removes the last remote cluster
		return
	}
	const advice = ", so the mesh probably has other clusters. Their Services and endpoints were not read. Add each cluster with --remote"
	if v.MissingClusters = v.signOfOtherClusters(); v.MissingClusters != nil {
		v.MissingClusters.Text += advice
		g.add(result.Gap{Kind: result.Assumed, Object: v.MissingClusters.Object, All: true, Counted: true, Text: v.MissingClusters.Text})
	} else if v.severalNetworks() { // VMs alone can explain that
		g.add(result.Gap{Kind: result.Assumed, All: true,
			Text: "the mesh has several networks. If it also has other clusters, add each cluster with --remote"})
	}
}

func hasIstioConfig(snap *snapshot.Snapshot) bool {
	for _, table := range snap.Tables() {
		for m := range table.All() {
			if snapshot.IsConfigKind(m.Kind) && !m.Placeholder() {
				return true
			}
		}
	}
	return false
}

// hidesEndpoints reports whether a gap stands for unread Services or endpoints.
func hidesEndpoints(gap result.Gap) bool {
	return gap.Kind == result.Unread && slices.Contains([]string{"Service", "EndpointSlice", "Endpoints", "Pod", "File"}, gap.Object.Kind)
}

// IsEastWestService reports whether a Service has the label and a port of an east-west gateway.
func (v *View) IsEastWestService(s *Service) bool {
	return s.Kubernetes && s.Labels[networkLabel] != "" && len(v.labeledGateways(s)) > 0
}

func (v *View) signOfOtherClusters() *result.Cause {
	for _, gateway := range v.Gateways {
		if IsEastWest(gateway.Spec) {
			return &result.Cause{Object: gateway.Ref(), Text: "this Gateway configures an east-west gateway (AUTO_PASSTHROUGH)"}
		}
	}
	for _, s := range v.Services {
		if v.IsEastWestService(s) && s.Labels["gateway.istio.io/managed"] == "" {
			return &result.Cause{Object: s.Ref, Text: "this Service exposes an east-west gateway"}
		}
	}
	if i := slices.IndexFunc(v.Services, v.IsGlobal); i >= 0 {
		return &result.Cause{Object: v.Services[i].Ref, Text: "this Service is global"}
	}
	if v.Flags.AmbientMultiNetwork {
		return &result.Cause{Object: v.istiodRef(), Text: "AMBIENT_ENABLE_MULTI_NETWORK is true"}
	}
	if len(v.Networks.GetNetworks()) > 0 {
		return &result.Cause{Text: "the mesh configuration defines meshNetworks"}
	}
	if system := v.Namespaces[v.Namespace]; system != nil && system.Labels[networkLabel] != "" {
		return &result.Cause{Object: system.Ref(), Text: "istiod's namespace has the label " + networkLabel}
	}
	if len(v.Config.GetServiceSettings()) > 0 {
		return &result.Cause{Text: "the mesh configuration has cluster-local settings (serviceSettings)"}
	}
	switch own := v.Clusters[0].Snapshot.Membership(); own.Role {
	case snapshot.RoleExternal:
		return &result.Cause{Object: own.Object, Text: "the Istio installation sets externalIstiod"}
	case snapshot.RolePeer:
		return &result.Cause{Object: own.Object, Text: "the Istio installation sets a mesh ID, a cluster name and a network"}
	case snapshot.RoleRemote:
		return &result.Cause{Object: own.Object, Text: "the Istio installation has the remote profile"}
	}
	return nil
}

// MayRunElsewhere reports whether a cluster that is not in the input can have endpoints of a service.
// The workloadSelector of a ServiceEntry also selects the pods of other clusters.
func (v *View) MayRunElsewhere(s *Service) bool {
	if v.Flags.AmbientMultiNetwork && !v.IsGlobal(s) { // AMC-7
		return false
	}
	return v.MissingClusters != nil && s != nil && (s.Kubernetes || len(s.Selector) > 0) && !s.NodeLocal && !v.ClusterLocalHosts()(s.Host)
}

// NetworkOf returns the network of a pod in one of the view's clusters.
func (v *View) NetworkOf(pod *snapshot.Pod) string {
	return v.In(cmp.Or(pod.Cluster, v.Clusters[0].Name)).network(cmp.Or(pod.IPs...), pod.Labels)
}

// IsEastWest reports whether a Gateway accepts traffic from other networks.
func IsEastWest(gateway *networking.Gateway) bool {
	return slices.ContainsFunc(gateway.GetServers(), func(s *networking.Server) bool {
		return s.GetTls().GetMode() == networking.ServerTLSSettings_AUTO_PASSTHROUGH
	})
}

// MayBeEastWestGateway reports whether a Gateway for traffic from other networks can select the proxy.
// A Gateway that was converted from the Gateway API has no selector, so it counts for every gateway proxy.
func (p *Proxy) MayBeEastWestGateway() bool {
	return p.Kind == RouterProxy && slices.ContainsFunc(p.View.Gateways, func(g *snapshot.Config[*networking.Gateway]) bool {
		return IsEastWest(g.Spec) && (len(g.Spec.GetSelector()) == 0 || snapshot.Selects(g.Spec.GetSelector(), p.Pod.Labels))
	})
}

// MayBeDefinedElsewhere reports whether a host is unknown, but can be a Service in a cluster that is not in the input.
func (v *View) MayBeDefinedElsewhere(host string) bool {
	return v.MissingClusters != nil && strings.HasSuffix(host, ".svc."+v.Domain) && len(v.ServicesByHost(host)) == 0 &&
		!v.ClusterLocalHosts()(host)
}
