package change

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// MeshBuilder returns the base mesh with some inputs applied. It may omit the Services, pods and
// endpoints outside the given namespaces.
type MeshBuilder func(inputs []string, namespaces map[string]bool) *mesh.Mesh

// partialMesh returns the base mesh with some inputs applied.
func (a *Analysis) partialMesh(inputs []string) *mesh.Mesh {
	if len(inputs) == len(a.diff().Inputs) {
		return a.networks[reach.Head].Mesh
	}
	base, head := a.networks[reach.Base].Mesh.Snapshot, a.networks[reach.Head].Mesh.Snapshot
	return mesh.New(mixAndRestart(base, head, a.diff().Inputs, inputs))
}

// mixAndRestart is like mixSnapshots, and restarts the pods whose proxies those inputs alter.
func mixAndRestart(first, other *snapshot.Snapshot, inputs []result.Input, taken []string) *snapshot.Snapshot {
	return overlay.Moved(first, mixSnapshots(first, other, inputs, taken))
}

// mixSnapshots returns one mesh with some inputs taken from the other. Differences that belong to no input stay as in the first.
func mixSnapshots(first, other *snapshot.Snapshot, inputs []result.Input, taken []string) *snapshot.Snapshot {
	objects, overrides := map[string]map[snapshot.Key]bool{}, first.Overrides
	isTaken := map[string]bool{}
	addAll(isTaken, taken)
	for i := range inputs {
		in := &inputs[i]
		if in.Kind == result.InputObject {
			cluster := in.Ref().Cluster
			if objects[cluster] == nil {
				objects[cluster] = map[snapshot.Key]bool{}
			}
			objects[cluster][keyOf(in.Ref())] = isTaken[in.ID]
		}
		if isTaken[in.ID] && isSetting(in) {
			overrides = withOverride(overrides, other.Overrides, in.Kind)
		}
	}
	mixed := *partlyInAllClusters(first, other, objects)
	mixed.Overrides = overrides
	return &mixed
}

// withOverride takes the override that a kind of input stands for from the other mesh. An edited resource can include any override.
func withOverride(overrides, other snapshot.Overrides, kind result.InputKind) snapshot.Overrides {
	switch kind {
	case result.InputVersion:
		overrides.IstioVersion = other.IstioVersion
	case result.InputFlags:
		overrides.Env = other.Env
	case result.InputMeshConfig:
		overrides.MeshConfigYAML = other.MeshConfigYAML
		overrides.MeshConfigFrom = other.MeshConfigFrom
		overrides.MeshSettings = other.MeshSettings
	case result.InputObject:
		return other
	}
	return overrides
}

// areOneOverride reports whether some inputs are the effects of one override on several revisions. They cannot be reverted separately.
func areOneOverride(inputs []result.Input, ids []string) bool {
	kinds := sets.New[result.InputKind]()
	for i := range inputs {
		if slices.Contains(ids, inputs[i].ID) {
			kinds.Insert(inputs[i].Kind)
		}
	}
	return len(kinds) == 1 && !kinds.Has(result.InputObject)
}
