package effect

import (
	"slices"
	"strings"
)

// IsWorkload reports whether the kind of a compared resource has a pod template. A Rollout is compared as a ReplicaSet.
// Other custom resources have their API group in their kind, and are compared only if they have a template.
func IsWorkload(kind string) bool {
	isCustom := strings.Contains(kind, ".") && !strings.HasSuffix(kind, "k8s.io") && !strings.HasSuffix(kind, ".istio.io")
	return isCustom || slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Rollout", "Job", "CronJob"}, kind)
}
