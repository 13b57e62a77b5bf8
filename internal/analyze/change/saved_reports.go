package change

import (
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// alignedWith returns the audit of a side. A saved report has what its release read from each istiod. If the pod template
// is unchanged, the result has what this release reads instead, so that the difference between releases is no edit.
func (s Side) alignedWith(other Side) *result.Audit {
	if s.Mesh != nil || other.Mesh == nil {
		return s.Audit
	}
	aligned := *s.Audit
	aligned.Mesh.ControlPlanes = slices.Clone(aligned.Mesh.ControlPlanes)
	for i := range aligned.Mesh.ControlPlanes {
		saved := &aligned.Mesh.ControlPlanes[i]
		current, view := other.controlPlane(saved.Ref), other.viewOf(saved.Ref)
		saved.Version = other.withAssumedPatch(saved)
		if current == nil || view == nil || current.Version != saved.Version || !haveSameTemplate(s, other, saved.Ref) {
			continue
		}
		overrides := other.Mesh.Snapshot.In(saved.Ref.Cluster).Overrides.Env
		saved.Flags = alignedFlags(saved.Flags, view, overrides)
		aligned.Objects = withDigestFrom(other.Audit, aligned.Objects, saved.Ref)
		if !overridesUnmodeledVariable(view, overrides) {
			aligned.Gaps = withLimitationsFrom(other.Audit, aligned.Gaps, saved.Ref)
		}
	}
	return &aligned
}

// withAssumedPatch returns the version of a saved control plane, or the side's version if that specifies only the same minor version.
func (s Side) withAssumedPatch(saved *result.ControlPlane) string {
	version, _ := mesh.ParseVersion(saved.Version) // zero in a damaged report
	for _, view := range s.Mesh.Views {
		isSameMinor := view.Version.Major == version.Major && view.Version.Minor == version.Minor
		if view.PatchAssumed && view.Revision == saved.Revision && isSameMinor {
			return view.Version.String()
		}
	}
	return saved.Version
}

// alignedFlags adds or removes the template's flags that only one release reports. It leaves the effects of --set-env alone.
func alignedFlags(saved map[string]string, view *mesh.View, overrides map[string]string) map[string]string {
	aligned := map[string]string{}
	maps.Copy(aligned, saved)
	for _, variable := range view.Istiod.Env {
		_, isOverridden := overrides[variable.Name]
		_, wasSet := saved[variable.Name]
		value, isSet := view.Flags.Set[variable.Name]
		switch {
		case isOverridden, wasSet == isSet:
		case isSet:
			aligned[variable.Name] = value
		default:
			delete(aligned, variable.Name)
		}
	}
	return aligned
}

func overridesUnmodeledVariable(view *mesh.View, overrides map[string]string) bool {
	return slices.ContainsFunc(view.Flags.Unknown, func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		_, isOverridden := overrides[name]
		return isOverridden
	})
}

// withDigestFrom hides no new number of replicas, because the pods show it.
func withDigestFrom(current *result.Audit, saved []result.Object, istiod result.Ref) []result.Object {
	isIstiod := func(o result.Object) bool { return isSameResource(o.Ref, istiod) }
	from, to := slices.IndexFunc(current.Objects, isIstiod), slices.IndexFunc(saved, isIstiod)
	if from < 0 || to < 0 {
		return saved
	}
	saved = slices.Clone(saved)
	saved[to].Digest = current.Objects[from].Digest
	return saved
}

func withLimitationsFrom(current *result.Audit, saved []result.Gap, istiod result.Ref) []result.Gap {
	gaps := slices.DeleteFunc(slices.Clone(saved), func(g result.Gap) bool { return limits(g, istiod) })
	for _, g := range current.Gaps {
		if limits(g, istiod) {
			g.Object = istiod
			gaps = append(gaps, g)
		}
	}
	return gaps
}
