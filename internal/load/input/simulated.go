package input

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// SimulatedFlags returns --set-mesh and --set-env as a report shows them.
// A variable has its value only if that is a boolean, because it can be a credential. --set-mesh rejects those.
func SimulatedFlags(meshSettings, env []string) (flags []string) {
	for _, setting := range meshSettings {
		flags = append(flags, "--set-mesh "+shell.QuoteInline(setting))
	}
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		if _, err := strconv.ParseBool(value); err != nil {
			variable = name
		}
		flags = append(flags, "--set-env "+shell.QuoteInline(variable))
	}
	return flags
}

// StoredFlags is like SimulatedFlags, for the flags with which a snapshot was saved.
// It returns none for a snapshot of manifests, whose settings file can have supplied them.
func StoredFlags(snap *snapshot.Snapshot) []string {
	o := snap.Overrides
	if len(o.MeshSettings)+len(o.Env) == 0 || !snap.Running() {
		return nil
	}
	var env []string
	for _, name := range slices.Sorted(maps.Keys(o.Env)) {
		env = append(env, name+"="+o.Env[name])
	}
	return SimulatedFlags(o.MeshSettings, env)
}

// RestartForSettings restarts each pod whose proxy the flags of SimulatedFlags alter, as in the head of a comparison.
// Other overrides, such as those of the settings file, describe the real mesh, and restart nothing.
// It returns the number of running pods that the mesh shows after a restart.
func (m *Mesh) RestartForSettings(flags []string) (restarted int) {
	m.Snapshot = restartedForSettings(m.Snapshot, flags)
	if m.asRead != nil {
		m.asRead = restartedForSettings(m.asRead, flags)
	}
	for _, cluster := range m.Snapshot.Clusters() {
		for i := range cluster.Pods {
			if pod := &cluster.Pods[i]; pod.Moved && !pod.Assumed && !pod.Idle {
				restarted++
			}
		}
	}
	return restarted
}

func restartedForSettings(snap *snapshot.Snapshot, flags []string) *snapshot.Snapshot {
	actual := snap
	for name, cluster := range snap.Clusters() {
		plain := *cluster
		plain.Overrides.MeshSettings = slices.DeleteFunc(slices.Clone(plain.Overrides.MeshSettings), func(setting string) bool {
			return slices.Contains(flags, SimulatedFlags([]string{setting}, nil)[0])
		})
		plain.Overrides.Env = maps.Clone(plain.Overrides.Env)
		maps.DeleteFunc(plain.Overrides.Env, func(name, value string) bool {
			return slices.Contains(flags, SimulatedFlags(nil, []string{name + "=" + value})[0])
		})
		actual = actual.WithCluster(name, &plain)
	}
	return overlay.Moved(actual, snap)
}
