package diff

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// configCluster returns the cluster whose Istio resources apply to the proxies of a cluster, as object references name it.
func (s *side) configCluster(cluster string) string {
	planes := s.Mesh.ControlPlanes
	if cluster == "" || len(planes) == 0 {
		return ""
	}
	own := slices.IndexFunc(planes, func(p result.ControlPlane) bool { return p.Cluster == cluster })
	return s.Mesh.RemoteName(planes[max(own, 0)].Cluster)
}

// reachesProxies reports whether the istiod of a pair's proxies watches the source of an event.
func (c *comparer) reachesProxies(p *pair, e *event) bool {
	sharedByClusters := e.kind == "Endpoints" || e.kind == "ServiceEntry" && e.object.kind != "ServiceEntry"
	return sharedByClusters || e.object == object{} || e.object.cluster == c.head.configCluster(p.head.Cluster)
}

// inAllClusters returns an object, followed by the objects of the same name in the other clusters if it is a Service.
func (c *comparer) inAllClusters(o object) []object {
	all := []object{o}
	for _, s := range []*side{c.base, c.head} {
		for _, name := range s.Mesh.Clusters {
			if o.cluster = s.Mesh.RemoteName(name); o.kind == "Service" && !slices.Contains(all, o) {
				all = append(all, o)
			}
		}
	}
	return all
}
