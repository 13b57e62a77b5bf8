package input

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/istiodenv"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// alignIstiodVariables gives the istiods in a snapshot file the variables that only a later release reads. Every release
// stores the same digest of the pod template, so this needs no list of what each release omitted.
func alignIstiodVariables(base, head *Mesh) {
	if base.Snapshot == nil || head.Snapshot == nil {
		return
	}
	for _, pair := range [][2]*Mesh{{base, head}, {head, base}} {
		stored, other := pair[0], pair[1]
		if stored.savedIn == "" {
			continue
		}
		for name, cluster := range stored.Snapshot.Clusters() {
			mayLackVariables := completeVariables(cluster, other.Snapshot.In(name), other.savedIn != "")
			if mayLackVariables {
				cluster.Gaps = append(slices.Clip(cluster.Gaps), effect.SaveAgain(stored.savedIn))
			}
		}
	}
}

// completeVariables reports whether an edited istiod has an unmodeled variable that the stored one might have had too.
func completeVariables(stored, current *snapshot.Snapshot, isAlsoStored bool) (mayLackVariables bool) {
	for i := range stored.Istiods {
		key, env := stored.Istiods[i].Key(), stored.Istiods[i].Env
		istiod := snapshot.Find(current.Istiods, key)
		if istiod == nil || slices.Equal(env, istiod.Env) {
			continue
		}
		was, is := snapshot.Find(stored.Workloads, key), snapshot.Find(current.Workloads, key)
		hasSameTemplate := was != nil && is != nil && was.Written != 0 && was.Written == is.Written
		if !hasSameTemplate {
			mayLackVariables = mayLackVariables || slices.ContainsFunc(istiod.Env, func(e snapshot.EnvVar) bool { return mayBeOmitted(e.Name, env) })
			continue
		}
		stored.Istiods = slices.Clone(stored.Istiods) // the list can be shared
		stored.Istiods[i].Env = istiod.Env
		if isAlsoStored {
			stored.Istiods[i].Env = mergeVariables(istiod.Env, env)
		}
	}
	return mayLackVariables
}

func mayBeOmitted(name string, stored []snapshot.EnvVar) bool {
	isStored := slices.ContainsFunc(stored, func(e snapshot.EnvVar) bool { return e.Name == name })
	return !isStored && !istiodenv.IsNameAlwaysStored(name) && istiodenv.Lookup(name).Effect == istiodenv.Unmodeled
}

// mergeVariables combines what two files recorded of the same pod template. Each can lack names and values that the other has.
func mergeVariables(first, second []snapshot.EnvVar) []snapshot.EnvVar {
	merged := slices.Clone(first)
	for _, variable := range slices.Backward(second) { // the last definition applies
		last := -1
		for i := range merged {
			if merged[i].Name == variable.Name {
				last = i
			}
		}
		switch {
		case last < 0:
			merged = append(merged, variable)
		case merged[last].Value == "" && variable.Value != "":
			merged[last] = variable
		}
	}
	return merged
}
