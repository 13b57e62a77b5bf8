package mesh

import "slices"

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
