package capacity

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// controlPlane identifies an istiod. The cluster is empty if the mesh has only one.
type controlPlane struct{ cluster, revision string }

// primaryOf returns the cluster whose istiod serves a cluster's proxies: the cluster itself if it
// has a control plane, otherwise the first primary.
func primaryOf(a *result.Audit, cluster string) string {
	planes := a.Mesh.ControlPlanes
	if len(planes) == 0 || slices.ContainsFunc(planes, func(c result.ControlPlane) bool { return c.Cluster == cluster }) {
		return cluster
	}
	return planes[0].Cluster
}

// sampleID is a proxy's key in Other.Many.
func sampleID(p *result.Proxy) string {
	if p.Cluster == "" {
		return p.Namespace + "/" + p.Name
	}
	return p.Namespace + "/" + p.Name + "@" + p.Cluster
}
