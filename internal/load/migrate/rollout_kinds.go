package migrate

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// RolloutKinds has the kinds of the CloneSets and similar resources of a comparison, which a migration assumes to be Rollouts.
type RolloutKinds map[result.Ref]string

// rolloutAt returns the key that a migration gives a resource.
func rolloutAt(namespace, name, cluster string) result.Ref {
	return result.Ref{Kind: effect.Rollout, Namespace: namespace, Name: name, Cluster: cluster}
}

// RolloutKindsIn collects the kinds from the meshes that have the manifests. A mesh can be nil.
func RolloutKindsIn(meshes ...*snapshot.Snapshot) RolloutKinds {
	kinds := RolloutKinds{}
	for _, m := range meshes {
		if m == nil {
			continue
		}
		generators := m.Combined().Generators
		for i := range generators {
			g := &generators[i]
			if key := rolloutAt(g.Namespace, g.Name, g.Cluster); effect.IsRolloutKind(g.Kind) && kinds[key] != effect.Rollout {
				kinds[key] = g.Kind
			}
		}
	}
	return kinds
}

// CorrectSnapshot replaces the assumed kinds in a snapshot.
func (kinds RolloutKinds) CorrectSnapshot(s *snapshot.Snapshot) {
	for _, cluster := range s.Clusters() {
		for _, table := range cluster.Tables() {
			for m := range table.All() {
				if m.Provenance == nil || m.Provenance.Manifest.Kind != effect.Rollout {
					continue
				}
				if kind := kinds[rolloutAt(m.Namespace, m.Provenance.Manifest.Name, m.Cluster)]; kind != "" {
					m.Provenance.Manifest.Kind = kind
				}
			}
		}
	}
}

// CorrectReport replaces the assumed kinds in a saved report.
func (kinds RolloutKinds) CorrectReport(a *result.Audit) {
	if a.ObjectsFormat >= provenanceFormat {
		return
	}
	for i := range a.Objects {
		if manifest := &a.Objects[i].Manifest; kinds[*manifest] != "" {
			manifest.Kind = kinds[*manifest]
		}
	}
	for i := range a.Proxies {
		p := &a.Proxies[i]
		name, isRollout := strings.CutPrefix(p.Workload, "rollout/")
		if kind := kinds[rolloutAt(p.Namespace, name, a.Mesh.RemoteName(p.Cluster))]; isRollout && kind != "" {
			p.Workload = strings.ToLower(kind) + "/" + name
		}
	}
}
