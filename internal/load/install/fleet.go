package install

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

// Cluster is a cluster that an IstioOperator or Istio resource declares.
type Cluster struct {
	ID     string
	MeshID string
	Remote bool // it uses the istiod of another cluster
	Source result.Source
}

// DeclaredClusters returns the clusters that the installer resources name, sorted by ID. Call it before Discover.
func DeclaredClusters(r *load.Result) (clusters []Cluster) {
	for _, objects := range [][]load.Object{r.Replaced, r.Objects} {
		for _, o := range objects {
			u, ok := o.Obj.(*unstructured.Unstructured)
			if !ok || u.GetKind() != "IstioOperator" && u.GetKind() != "Istio" {
				continue
			}
			values := subtree(u.Object, "spec.values")
			path := cmp.Or(text(values, "istiodRemote.injectionURL"), text(values, "istiodRemote.injectionPath"))
			if id := cmp.Or(injectionParameter(path, "cluster"), text(values, "global.multiCluster.clusterName")); id != "" {
				clusters = append(clusters, Cluster{id, text(values, "global.meshID"), text(u.Object, "spec.profile") == "remote", o.Source})
			}
		}
	}
	slices.SortStableFunc(clusters, func(a, b Cluster) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(clusters, func(a, b Cluster) bool { return a.ID == b.ID })
}
