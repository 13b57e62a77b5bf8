package history

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/series"
)

var (
	// ofDeployment finds the name of a Deployment's pod, and the Deployment's in it.
	ofDeployment = regexp.MustCompile(`\b([a-z0-9][-a-z0-9]*)-[a-z0-9]+-[a-z0-9]{5}\b`)

	// podName is the name of any pod, or the address of one.
	podName = regexp.MustCompile(`^(?:[a-z0-9](?:[-.a-z0-9]*[a-z0-9])?|\[[0-9a-f:]+\])(?::[0-9]+)?$`)
)

// podIn is the pod that a legend names; empty: none, as in "Total".
func podIn(legend string) string {
	if found := ofDeployment.FindString(legend); found != "" {
		return found
	}
	return podName.FindString(legend)
}

// ofContainer is the legend of the container's own figures in Istio's dashboard of its control
// plane, less the pod. Beside them it has those of Go's heap.
const ofContainer = "Container ()"

// legends are what speaks against series by what they are called, by their index: that one is no
// pod's beside those of pods, and that there are several for each pod.
func (src *Source) legends() map[int]string {
	certain := func(s series.Series) bool { return ofDeployment.MatchString(s.Legend) || s.Legend == container }
	if !slices.ContainsFunc(src.Series, certain) {
		return nil
	}
	out := map[int]string{}
	var kinds []string
	for i, s := range src.Series {
		switch kind := strings.Replace(s.Legend, podIn(s.Legend), "", 1); {
		case s.Legend == "":
		case !certain(s):
			out[i] = fmt.Sprintf("the series name %q does not contain a pod name", s.Legend)
		case !slices.Contains(kinds, kind):
			kinds = append(kinds, kind)
		}
	}
	if len(kinds) < 2 {
		return out
	}
	own := slices.Contains(kinds, ofContainer)
	for i, s := range src.Series {
		if s.Legend != "" && out[i] == "" && !(own && strings.Replace(s.Legend, podIn(s.Legend), "", 1) == ofContainer) {
			out[i] = fmt.Sprintf("the file has several time series for each pod (%s)", strings.Join(kinds, ", "))
		}
	}
	return out
}
