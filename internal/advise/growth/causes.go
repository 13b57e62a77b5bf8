package growth

import (
	"slices"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// VersionSetting stands for the Istio version in Cause.Settings.
const VersionSetting = "the Istio version"

// measureCauses gives the earlier mesh the current settings and Sidecars, one kind after another, and predicts it each time.
func (t *tally) measureCauses(earlier, current *snapshot.Snapshot, selected audit.Selection) error {
	variables, fields := changedSettings(t.planes[before], t.planes[after])
	bytes := t.report.Bytes.Before
	for _, step := range []struct {
		Cause
		isChanged bool
		adopt     func(into, from *snapshot.Snapshot)
	}{
		{Cause{Kind: IstiodSettings, Settings: variables}, len(variables) > 0, adoptIstiods},
		{Cause{Kind: MeshSettings, Settings: fields}, len(fields) > 0, adoptMeshConfig},
		{Cause{Kind: Sidecars}, hasOtherSidecars(earlier, current), func(into, from *snapshot.Snapshot) { into.Sidecars = from.Sidecars }},
	} {
		if !step.isChanged {
			continue
		}
		earlier = inAllClusters(earlier, current, step.adopt)
		a, err := audit.Run(earlier, audit.Options{Select: selected, Brief: true, Sizes: true})
		if err != nil {
			return err
		}
		step.Bytes = a.Mesh.Totals.Bytes - bytes
		bytes = a.Mesh.Totals.Bytes
		t.report.Causes = append(t.report.Causes, step.Cause)
	}
	return nil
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

func inAllClusters(earlier, current *snapshot.Snapshot, adopt func(into, from *snapshot.Snapshot)) *snapshot.Snapshot {
	out := earlier
	for name, from := range current.Clusters() {
		isShared := name == "" || slices.ContainsFunc(earlier.Remotes, func(r snapshot.Remote) bool { return r.Name == name })
		if !isShared {
			continue
		}
		cluster := *out.In(name)
		adopt(&cluster, from)
		out = out.WithCluster(name, &cluster)
	}
	return out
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

// adoptMeshConfig keeps the ConfigMaps of revisions that were removed.
func adoptMeshConfig(into, from *snapshot.Snapshot) {
	removed := slices.DeleteFunc(slices.Clone(into.ConfigMaps), func(cm snapshot.ConfigMap) bool {
		return snapshot.Find(from.ConfigMaps, cm.Key()) != nil || len(into.Istiods) < 2
	})
	into.ConfigMaps = slices.Concat(from.ConfigMaps, removed)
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
