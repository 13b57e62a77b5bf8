package suggest

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
)

// longLivedKinds are the workloads whose names outlast a release.
var longLivedKinds = []string{"deployment", "statefulset", "daemonset", "cronjob", "rollout", "deploymentconfig", virtualMachineKind}

// generatedSegment matches a part of a name that looks like a hash, a timestamp or a random suffix.
// The suffixes of Kubernetes have five characters and no vowels (k8s.io/apimachinery/pkg/util/rand).
var generatedSegment = regexp.MustCompile(`^(.*\d.*|[^aeiouy]+)$`)

const minGeneratedLength = 5

// sidecarName returns the name of a new Sidecar for some workloads: that of the first one, unless the next run or release has another.
func sidecarName(selector map[string]string, clients []*client) string {
	first := clients[0]
	isOneOfManyRuns := len(clients) > 1 && (first.kind == "pod" || first.kind == "job")
	if isOneOfManyRuns || first.hasGeneratedName() {
		return cmp.Or(selectorName(selector), first.name)
	}
	return first.name
}

func (c *client) hasGeneratedName() bool {
	pod := c.samples[0].Pod
	switch {
	case pod.Labels[dependency.KnativeServiceLabel] != "": // each revision has its own Deployment
		return true
	case slices.Contains(longLivedKinds, c.kind):
		return false
	case c.kind == "pod" && pod.Generated:
		return true
	}
	return slices.ContainsFunc(strings.Split(c.name, "-")[1:], func(segment string) bool {
		return len(segment) >= minGeneratedLength && generatedSegment.MatchString(segment)
	})
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// selectorName joins the values of a selector into a resource name, such as airflow-worker. It omits the values that repeat others.
func selectorName(selector map[string]string) string {
	keys := slices.Concat(slices.Concat(applicationLabels...), sortedKeys(selector))
	name := ""
	for _, key := range keys {
		value := strings.Trim(notInName.ReplaceAllString(strings.ToLower(selector[key]), "-"), "-")
		switch {
		case value == "", containsWords(name, value):
		case name == "", containsWords(value, name):
			name = value
		default:
			name += "-" + value
		}
	}
	return strings.TrimRight(name[:min(len(name), validation.DNS1123LabelMaxLength)], "-")
}

func containsWords(name, words string) bool { return strings.Contains("-"+name+"-", "-"+words+"-") }
