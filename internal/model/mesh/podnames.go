package mesh

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// QualifiedName returns the pod's name, followed by @CLUSTER if the mesh has several clusters.
func (p *Proxy) QualifiedName() string { return result.InCluster(p.Name, p.ClusterName()) }

// LocalName returns the ID of the local cluster, or "" if the mesh has only one cluster.
func (m *Mesh) LocalName() string {
	if !m.Multicluster() {
		return ""
	}
	return m.Clusters[0].Name
}

// FindPod returns the proxy of a pod, the result of Plain if the pod has no proxy, or nil. The name can end in @CLUSTER.
// Otherwise, the local cluster takes precedence.
func (m *Mesh) FindPod(namespace, name string) *Proxy {
	name, cluster, _ := strings.Cut(name, "@")
	for _, c := range m.Clusters {
		pod := snapshot.Find(c.Snapshot.Pods, snapshot.Key{Kind: "Pod", Namespace: namespace, Name: name})
		if cluster != "" && cluster != c.Name || len(m.Views) == 0 {
			continue
		}
		if pod != nil && pod.Proxy == nil {
			plain := Plain(m.ServingView(c), pod)
			plain.Home, plain.Cluster = c, c.Name
			return plain
		}
		for _, view := range m.Views {
			i := slices.IndexFunc(view.Proxies, func(p *Proxy) bool { return p.Name == name && p.Namespace == namespace && p.Home == c })
			if i >= 0 {
				return view.Proxies[i]
			}
		}
	}
	return nil
}

// ServingView returns a control plane that serves a cluster, or any other if --revision excludes them all. The mesh must have a view.
func (m *Mesh) ServingView(c *Cluster) *View { return append(m.ViewsOf(c), m.Views[0])[0] }
