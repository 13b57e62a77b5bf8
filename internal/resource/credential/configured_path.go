package credential

import "strings"

// MaskConfiguredPath masks the path of a URL in an application's configuration, apart from the public segments.
// Any other segment can be a key, whatever its form is, as the name of a notification topic shows.
func MaskConfiguredPath(path string, isPublic func(segment string) bool) string {
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		if segment != "" && !isPublic(segment) {
			segments[i] = maskWord
		}
	}
	return strings.Join(segments, "/")
}
