package lint

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// withAllClusters returns the mesh that rules see. Its snapshot has the objects of every cluster.
func withAllClusters(m *mesh.Mesh) *mesh.Mesh {
	if !m.Multicluster() {
		return m
	}
	all := *m
	all.Snapshot = m.Snapshot.Combined()
	return &all
}

// input returns the snapshot with separate clusters, for finding or editing one particular object.
func (p *Pass) input() *snapshot.Snapshot { return p.Ways.Network().Mesh.Snapshot }

// effectiveInAnotherCluster reports whether a finding says that a resource has no effect, although its copy in another primary
// cluster has one. Teams often apply the same resources to all clusters, wherever the workloads run.
func (p *Pass) effectiveInAnotherCluster(f *finding) bool {
	if !p.Mesh.Multicluster() || !strings.HasPrefix(f.Rule, "MA2") || len(f.touched) > 0 {
		return false
	}
	key := objectKey(f.Object)
	for _, view := range p.Mesh.Views {
		cluster := p.Audit.Mesh.RemoteName(view.Home.Name)
		if view.Home.Snapshot.Has(key) && !slices.ContainsFunc(p.findings, func(other *finding) bool {
			return other.Rule == f.Rule && other.Object.Cluster == cluster && objectKey(other.Object) == key
		}) && sameSpec(p.input(), key, cluster, f.Object.Cluster) {
			return true
		}
	}
	return false
}

func objectKey(r result.Ref) snapshot.Key {
	return snapshot.Key{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name}
}

// sameSpec reports whether two clusters have the same definition of an object.
func sameSpec(snap *snapshot.Snapshot, key snapshot.Key, clusters ...string) bool {
	var specs []string
	for _, name := range clusters {
		objects, err := (&snapshot.Snapshot{}).With(func(m *snapshot.Meta) bool { return m.Key() == key }, snap.In(name)).Objects(true)
		var content struct{ Spec json.RawMessage }
		if err != nil || len(objects) == 0 || json.Unmarshal(objects[0].Content, &content) != nil {
			return false
		}
		specs = append(specs, string(content.Spec))
	}
	return len(slices.Compact(specs)) == 1
}

// mayRunElsewhere reports whether clusters outside the input can have endpoints for a host, and records that as unchecked.
func (p *Pass) mayRunElsewhere(view *mesh.View, host string, object result.Ref) bool {
	may := slices.ContainsFunc(view.ServicesByHost(host), view.MayRunElsewhere)
	if may {
		where := "another cluster. Use --remote to include that cluster"
		if view.Clusters[0].Snapshot.Remotes != nil {
			where = "a remote cluster that could not be read completely"
		}
		p.NotJudged(object, "the input has no matching endpoints for %s, but its pods may run in %s", host, where)
	}
	return may
}
