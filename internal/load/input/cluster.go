package input

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// placeAsDeployed infers the namespace of the manifests that are applied to a mesh, unless the user specified one.
func (o *Options) placeAsDeployed(mesh *snapshot.Snapshot, revisions ...*load.Result) {
	if o.Namespace == "" {
		placeholder.PlaceAsDeployed(mesh, revisions...)
	}
}

// unlistedKinds are read from manifests, but not from every namespace of a cluster.
var unlistedKinds = []string{"CustomResourceDefinition", "Prometheus", "LimitRange", "ResourceQuota"}

// withUnlisted returns a cluster with those resources of an overlay that reading it cannot show. They would always appear to be new.
func withUnlisted(cluster, overlaid *snapshot.Snapshot) *snapshot.Snapshot {
	if !livecluster.IsSourceOf(cluster) {
		return cluster
	}
	tables := cluster.Tables()
	return cluster.With(func(m *snapshot.Meta) bool {
		isUnlisted := slices.Contains(unlistedKinds, m.Kind) || m.Kind == "ConfigMap" && m.Name == snapshot.CNIConfigMap
		return isUnlisted && !slices.ContainsFunc(tables, func(t snapshot.Table) bool { return t.Find(m.Key()) != nil })
	}, overlaid)
}
