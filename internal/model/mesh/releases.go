package mesh

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
)

// NewestReleases has the last release of each supported minor version whose changes the tables of flags and behaviors include.
var NewestReleases = []Version{
	{1, 24, 6, ""}, {1, 25, 5, ""}, {1, 26, 8, ""}, {1, 27, 9, ""}, {1, 28, 10, ""}, {1, 29, 10, ""},
	{1, 30, 10, ""}, {1, 31, 6, ""}, {1, 32, 2, ""},
}

// The supported range.
var (
	oldest = Version{Major: NewestReleases[0].Major, Minor: NewestReleases[0].Minor}
	newest = NewestReleases[len(NewestReleases)-1]
)

// UnknownVersion describes a version of istiod whose minor version is not supported. It is empty for all others.
func (v *View) UnknownVersion() string {
	if v.Version.Compare(oldest) >= 0 && !v.Version.AtLeast(newest.Major, newest.Minor+1, 0) {
		return ""
	}
	return "Istio " + v.Version.String() + " is outside the supported range, " + oldest.String() + " to " + newest.String() +
		". The analysis uses the nearest supported version instead"
}

// newestOfLine returns the newest known release of a version's minor version, or zero if that is not supported.
func newestOfLine(v Version) Version {
	for _, release := range NewestReleases {
		if release.Major == v.Major && release.Minor == v.Minor {
			return release
		}
	}
	return Version{}
}

// NewerPatches returns the versions of istiod and ztunnel that are newer than the last known release of their minor version.
func (v *View) NewerPatches() (newer []Version) {
	for _, version := range append([]Version{v.Version}, v.ZtunnelVersions()...) {
		if known := newestOfLine(version); !known.IsZero() && version.Patch > known.Patch {
			newer = lists.AppendNew(newer, version)
		}
	}
	return newer
}

// NewerPatchText describes one of the NewerPatches.
func NewerPatchText(v Version) string {
	return "Istio " + v.String() + " is newer than the releases that mesh-audit knows, so it is analyzed as " + newestOfLine(v).String()
}

// releases are the Istio versions that have a behavior or a flag. The list has the first such release of each minor version,
// in ascending order. All minor versions after the last entry are included.
type releases []Version

// minor returns the releases from 1.n.0 on.
func minor(n int) releases { return releases{{Major: 1, Minor: n}} }

func (r releases) include(v Version) bool {
	for i, first := range r {
		sameLine := v.Major == first.Major && v.Minor == first.Minor
		if (sameLine || i == len(r)-1) && v.AtLeast(first.Major, first.Minor, first.Patch) {
			return true
		}
	}
	return false
}

// KnownPatches returns the patch releases of a minor version that change a behavior or a flag, in ascending order. The first is 0.
func KnownPatches(major, minor int) []int {
	patches := []int{0}
	add := func(r releases) {
		for _, first := range r {
			if first.Major == major && first.Minor == minor {
				patches = append(patches, first.Patch)
			}
		}
	}
	for _, row := range behaviours {
		add(row.since)
	}
	for _, row := range flags {
		add(row.since)
		add(row.until)
		for _, d := range row.defaults {
			add(d.since)
		}
	}
	slices.Sort(patches)
	return slices.Compact(patches)
}
