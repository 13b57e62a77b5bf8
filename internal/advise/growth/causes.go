package growth

import (
	"math"
	"slices"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// VersionSetting stands for the Istio version in Cause.Settings.
const VersionSetting = "the Istio version"

// adoption copies one kind of setting between two versions of a cluster.
type adoption func(into, from *snapshot.Snapshot)

// measureCauses undoes the changes to Sidecars and settings on the current mesh, one kind after another, and predicts it each time.
// The current mesh has the edits that came with a setting, such as the labels that discoverySelectors match.
func (t *tally) measureCauses(earlier, current *snapshot.Snapshot, selected audit.Selection) error {
	variables, fields := changedSettings(t.planes[before], t.planes[after])
	total := t.report.Bytes
	bytes, earlierBytes := total.After, total.Before
	for _, step := range []struct {
		Cause
		isChanged bool
		adopt     adoption
	}{
		{Cause{Kind: Sidecars}, hasOtherSidecars(earlier, current), adoptSidecars},
		{Cause{Kind: MeshSettings, Settings: fields}, len(fields) > 0, adoptMeshConfig},
		{Cause{Kind: IstiodSettings, Settings: variables}, len(variables) > 0, adoptIstiods},
	} {
		if !step.isChanged {
			continue
		}
		undone := inAllClusters(current, earlier, step.adopt)
		if step.Kind != Sidecars { // pods might have restarted with the settings
			undone = overlay.Moved(current, undone)
		}
		undoneBytes, err := sizeOf(undone, selected)
		if err != nil {
			return err
		}
		step.Bytes = bytes - undoneBytes
		applied, appliedBytes := earlier, earlierBytes
		if isSuspect := magnitude(step.Bytes) > suspectFactor*magnitude(total.Delta()); isSuspect {
			// The earlier setting might need something that was removed with it, so also apply the change to the snapshot.
			applied = inAllClusters(earlier, current, step.adopt)
			appliedBytes, err = sizeOf(applied, selected)
			if err != nil {
				return err
			}
			step.Bytes = commonEffect(step.Bytes, appliedBytes-earlierBytes)
		}
		// The side that gave the figure takes the change, so that the later causes explain only the rest.
		switch step.Bytes {
		case bytes - undoneBytes:
			current, bytes = undone, undoneBytes
		case appliedBytes - earlierBytes:
			earlier, earlierBytes = applied, appliedBytes
		}
		t.report.Causes = slices.Insert(t.report.Causes, 0, step.Cause)
	}
	return nil
}

// suspectFactor is how far a cause can exceed the total change before it is measured a second time. Other growth can offset a saving.
const suspectFactor = 1.1

func magnitude(bytes int64) float64 { return math.Abs(float64(bytes)) }

// commonEffect returns the part of a change in size that two measurements agree on.
func commonEffect(a, b int64) int64 {
	return max(min(a, b), 0) + min(max(a, b), 0)
}

func sizeOf(snap *snapshot.Snapshot, selected audit.Selection) (int64, error) {
	a, err := audit.Run(snap, audit.Options{Select: selected, Brief: true, Sizes: true})
	if err != nil {
		return 0, err
	}
	return a.Mesh.Totals.Bytes, nil
}

// changedSettings compares the revisions that exist on both sides.
func changedSettings(earlier, current []result.ControlPlane) (variables, fields []string) {
	for _, was := range earlier {
		i := slices.IndexFunc(current, func(c result.ControlPlane) bool { return c.Revision == was.Revision && c.Cluster == was.Cluster })
		if i < 0 {
			continue
		}
		isAssumed := was.VersionAssumed && current[i].VersionAssumed
		if was.Version != current[i].Version && !isAssumed {
			variables = append(variables, VersionSetting)
		}
		variables = appendChanged(variables, was.Flags, current[i].Flags)
		fields = appendChanged(fields, was.MeshConfig, current[i].MeshConfig)
	}
	return slices.Compact(slices.Sorted(slices.Values(variables))), slices.Compact(slices.Sorted(slices.Values(fields)))
}

func appendChanged(names []string, earlier, current map[string]string) []string {
	for _, values := range []map[string]string{earlier, current} {
		for name := range values {
			if earlier[name] != current[name] {
				names = append(names, name)
			}
		}
	}
	return names
}

func inAllClusters(into, from *snapshot.Snapshot, adopt adoption) *snapshot.Snapshot {
	out := into
	for name, source := range from.Clusters() {
		isShared := name == "" || slices.ContainsFunc(into.Remotes, func(r snapshot.Remote) bool { return r.Name == name })
		if !isShared {
			continue
		}
		cluster := *out.In(name)
		adopt(&cluster, source)
		out = out.WithCluster(name, &cluster)
	}
	return out
}

// adoptSidecars keeps the Sidecars of a namespace that only one version has, because they came with its proxies.
func adoptSidecars(into, from *snapshot.Snapshot) {
	isShared := func(s snapshot.Config[*networking.Sidecar]) bool {
		return from.Has(snapshot.Key{Kind: "Namespace", Name: s.Namespace})
	}
	into.Sidecars = slices.Concat(from.Sidecars, slices.DeleteFunc(slices.Clone(into.Sidecars), isShared))
	slices.SortFunc(into.Sidecars, func(a, b snapshot.Config[*networking.Sidecar]) int { return a.Key().Compare(b.Key()) })
}

func adoptIstiods(into, from *snapshot.Snapshot) {
	if len(into.Istiods) == 0 || len(from.Istiods) == 0 {
		into.Istiods = from.Istiods
	}
	into.Istiods = slices.Clone(into.Istiods)
	for i := range into.Istiods {
		if current := snapshot.Find(from.Istiods, into.Istiods[i].Key()); current != nil {
			into.Istiods[i] = *current
		}
	}
	into.Overrides.Env = from.Overrides.Env
	into.Overrides.IstioVersion = from.Overrides.IstioVersion
}

// adoptMeshConfig keeps the ConfigMaps of revisions that the other version lacks.
func adoptMeshConfig(into, from *snapshot.Snapshot) {
	own := slices.DeleteFunc(slices.Clone(into.ConfigMaps), func(cm snapshot.ConfigMap) bool {
		return snapshot.Find(from.ConfigMaps, cm.Key()) != nil || len(into.Istiods) < 2
	})
	into.ConfigMaps = slices.Concat(from.ConfigMaps, own)
	slices.SortFunc(into.ConfigMaps, func(a, b snapshot.ConfigMap) int { return a.Key().Compare(b.Key()) })
	into.Overrides.MeshConfigYAML = from.Overrides.MeshConfigYAML
	into.Overrides.MeshSettings = from.Overrides.MeshSettings
}

func hasOtherSidecars(earlier, current *snapshot.Snapshot) bool {
	isSame := func(a, b snapshot.Config[*networking.Sidecar]) bool {
		return a.Key() == b.Key() && proto.Equal(a.Spec, b.Spec)
	}
	for name, cluster := range current.Clusters() {
		if !slices.EqualFunc(earlier.In(name).Sidecars, cluster.Sidecars, isSame) {
			return true
		}
	}
	return false
}
