package savedtraffic

import (
	"cmp"
	"regexp"
	"strings"
)

// The labels under which common scrape configurations and the OpenTelemetry Collector store the scraped pod.
var (
	NamespaceLabels = []string{"namespace", "kubernetes_namespace", "k8s_namespace_name"}
	PodLabels       = []string{"pod", "pod_name", "kubernetes_pod_name", "k8s_pod_name"}
)

// PodOf returns the pod from which a series was scraped.
func PodOf[S ~string, V ~string](labels map[S]V) (namespace, pod string) {
	first := func(names []string) (value string) {
		for _, name := range names {
			value = cmp.Or(value, string(labels[S(name)]))
		}
		return value
	}
	return first(NamespaceLabels), first(PodLabels)
}

// Kubernetes generates names from this alphabet (k8s.io/apimachinery/pkg/util/rand), and cuts them to 63 characters.
const (
	generated     = `[bcdfghjklmnpqrstvwxz2456789]`
	maxNameLength = 63
	randomLength  = 5
)

// generatedSuffix matches the hash of a ReplicaSet or the schedule time of a Job, if any, and the pod's own suffix.
var generatedSuffix = regexp.MustCompile(`(-(?:` + generated + `{7,10}|\d{8,10}))?-` + generated + `{5}$`)

// PodPattern returns a name that the replacements of a pod share, so that the size of a file does not grow with each rollout.
func PodPattern(pod string) string {
	if len(pod) == maxNameLength {
		return pod[:maxNameLength-randomLength] + strings.Repeat("*", randomLength)
	}
	suffix := generatedSuffix.FindString(pod)
	return strings.TrimSuffix(pod, suffix) + strings.Repeat("-*", strings.Count(suffix, "-"))
}
