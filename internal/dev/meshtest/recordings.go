package meshtest

import "strings"

// RecordedRelease returns the release behind a recording. The judge of a minor version is built from its first release.
func RecordedRelease(version string) string {
	if strings.Count(version, ".") == 1 {
		return version + ".0"
	}
	return version
}
