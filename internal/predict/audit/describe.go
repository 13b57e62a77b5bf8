package audit

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
)

// Describe returns the mesh summary that reports include. It does not compute any proxy configuration.
func Describe(snap *snapshot.Snapshot) *result.MeshInfo {
	out := &result.MeshInfo{}
	describeMesh(out, mesh.New(snap))
	return out
}

func describeMesh(info *result.MeshInfo, m *mesh.Mesh) {
	info.ControlPlanes = []result.ControlPlane{}
	namespaces := map[string]bool{}
	for _, c := range m.Clusters {
		if m.Multicluster() {
			info.Clusters = append(info.Clusters, c.Name)
		}
		for i := range c.Snapshot.Namespaces {
			if ns := &c.Snapshot.Namespaces[i]; !ns.Placeholder() {
				namespaces[ns.Name] = true
			}
		}
	}
	info.Namespaces = len(namespaces)
	info.Partial = m.Snapshot.Partial
	hosts := map[string]bool{}
	for _, view := range m.Views {
		for _, s := range view.Services {
			if !unseen.IsAnyService(s.Host, "") {
				hosts[s.Host] = true
			}
		}
		proxies := slices.DeleteFunc(slices.Concat(view.Proxies, view.Ztunnels), func(p *mesh.Proxy) bool { return p.Pod.Idle })
		info.Proxies += len(proxies)
		for _, p := range proxies {
			if p.Pod.Assumed {
				info.Assumed++
			}
		}
		info.EndpointRows = max(info.EndpointRows, len(view.Endpoints.Rows))
		info.TrustDomain = view.Config.GetTrustDomain()
		info.ControlPlanes = append(info.ControlPlanes, result.ControlPlane{
			Revision: view.Revision, Tags: view.Tags, Namespace: view.Namespace, Cluster: view.Home.ReportedName(),
			Version: view.Version.String(), VersionAssumed: view.VersionAssumed,
			RootNamespace: view.RootNamespace, OutboundPolicy: view.Config.GetOutboundTrafficPolicy().GetMode().String(),
			Flags: view.Flags.Set, Proxies: len(proxies), MeshConfig: meshConfigDigests(view.Config),
			UndiscoveredPods: undiscoveredPods(m, view), UndiscoveredNamespaces: undiscoveredNamespaces(view),
		})
		if view.Istiod != nil {
			info.ControlPlanes[len(info.ControlPlanes)-1].Ref = view.Istiod.Ref()
		}
	}
	info.Services = len(hosts)
}
