package migrate

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Versions are the Istio releases that a snapshot meant when it was saved. A later build can resolve both differently.
type Versions struct {
	Default   string
	Specified string // for an --istio-version without a patch number; otherwise empty
}

// ResolveVersions returns what the overrides mean to this build.
func ResolveVersions(o *snapshot.Overrides) Versions {
	v := Versions{Default: cmp.Or(o.DefaultVersion, snapshot.DefaultVersion)}
	if specified, isMinor := mesh.ParseMinorVersion(o.IstioVersion); isMinor {
		v.Specified = specified.String()
	}
	return v
}

// Keep makes the overrides mean these versions. It leaves them as they are if they already do.
func (v Versions) Keep(o *snapshot.Overrides) {
	current := ResolveVersions(o)
	if v.Default != current.Default {
		o.DefaultVersion = v.Default
	}
	if v.Specified != current.Specified {
		o.IstioVersion = cmp.Or(v.Specified, o.IstioVersion)
	}
}

// The patch release that each minor version meant in format 22, and the exceptions for earlier formats.
var (
	patchesOfFormat22 = map[int]int{24: 3, 25: 1, 26: 5, 27: 9, 28: 8, 29: 9, 30: 10, 31: 6, 32: 2}
	patchesOfFormat21 = map[int]int{30: 8, 31: 4, 32: 0}
)

// impliedVersions returns the Versions of a file in format 22 or less, which does not store them.
func impliedVersions(s *snapshot.Snapshot, format byte) Versions {
	const firstDefault = "1.32.0"
	v := Versions{Default: "1.32.2"}
	hasFirstDefault := func(pod snapshot.Pod) bool { // as after an earlier file was saved again
		return pod.Assumed && pod.Proxy != nil && imageref.Tag(pod.Proxy.Image) == firstDefault
	}
	if format < 22 || slices.ContainsFunc(s.Pods, hasFirstDefault) {
		v.Default = firstDefault
	}
	specified, isMinor := mesh.ParseMinorVersion(s.Overrides.IstioVersion)
	if !isMinor {
		return v
	}
	specified.Patch = patchesOfFormat22[specified.Minor]
	if patch, differs := patchesOfFormat21[specified.Minor]; differs && format < 22 {
		specified.Patch = patch
	}
	v.Specified = specified.String()
	return v
}
