package credential

import (
	"slices"
	"strings"
)

// MaskConfiguredPath masks the path of a URL in an application's configuration. Such a path often ends with a key, as a webhook's does.
func MaskConfiguredPath(path string) string {
	segments := strings.Split(path, "/")
	masked := slices.Clone(segments)
	isAnnounced := false
	for i, segment := range segments {
		if segment != "" && (isAnnounced || StandIns(segments, i) != nil) {
			masked[i] = maskWord
		}
		isAnnounced = isAnnounced || secretPath.MatchString("/"+segment+"/")
	}
	return strings.Join(masked, "/")
}
