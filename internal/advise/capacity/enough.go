package capacity

import (
	"cmp"
	"slices"
	"sort"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// aimed is the part of the request that an autoscaler by memory aims at, in Istio's chart.
const aimed = 0.8

// step is what advised memory is rounded up to.
const step = 128 * mebi

// mostPods bounds the pods that are advised.
const mostPods = 100

// worstError is the highest ratio of a measured peak to its prediction, in production-like meshes (conformance/measurements.md).
const worstError = 1.46

func roundUp(bytes float64) int64 { return (int64(bytes) + step - 1) / step * step }

// highestPeak includes a start-up without streaming lists, because the API server's support for them is unknown.
func (e *istiod) highestPeak() float64 {
	var highest int64
	for i := range e.Cases {
		highest = max(highest, e.Cases[i].Peak, e.Cases[i].Startup)
	}
	return float64(highest)
}

// neededMemory sizes the limit for the highest peak, and the request for steady use, so that an autoscaler adds no pods for it.
func (e *istiod) neededMemory() (request, limit int64) {
	var steady int64
	for i := range e.Cases {
		steady = max(steady, e.Cases[i].Quiet)
	}
	utilization := 1.0
	if e.scales() {
		utilization = aimed
	}
	return roundUp(float64(steady) / utilization), roundUp(worstError * e.highestPeak())
}

// reasonNotToLower is empty if the estimate is reliable enough to recommend less memory than istiod has.
func (e *istiod) reasonNotToLower() string {
	hasNoMemory := func(p result.ScrapedPod) bool { return p.Resident == 0 }
	switch {
	case slices.ContainsFunc(e.Cases, func(c result.Case) bool { return c.Beyond }):
		return "The load is outside the range in which the memory model was measured, so istiod might need more than estimated"
	case e.Scraped == nil && e.Calibration == nil:
		return "The estimate excludes the ConfigMaps and Secrets that istiod caches. To check it with istiod's real memory, use --prometheus"
	case e.Scraped != nil && (e.unseen != "" || slices.ContainsFunc(e.Scraped.Pods, hasNoMemory)):
		return "The memory of some istiod pods was not measured"
	}
	return ""
}

// enough returns the memory, or the number of pods, with which every scenario fits.
func (e *istiod) enough() result.Enough {
	out := result.Enough{NotLowered: e.reasonNotToLower()}
	out.Request, out.Limit = e.neededMemory()
	if out.NotLowered != "" {
		request, available := e.pod.asked.Memory().Value(), e.Settings.Memory.Value
		if e.found == nil {
			request = chartMemory
		}
		out.Unchanged = out.Limit <= available && out.Request <= cmp.Or(request, available) && len(e.Never) == 0
		out.Request = max(out.Request, request)
		out.Limit = max(out.Limit, available, e.pod.limits.Memory().Value())
	}
	out.Request = min(out.Request, out.Limit)
	if !out.Unchanged {
		out.Hindered = e.hindered(&out)
	}
	out.Pods = 1 + sort.Search(mostPods, func(n int) bool {
		return !slices.ContainsFunc(e.with(n+1).Cases, func(c result.Case) bool { return (c.Event || e.whatIf.Memory == 0) && c.Verdict != result.Fits })
	})
	if run, _ := e.plannedPod().running(out.Pods); out.Pods > mostPods || run < out.Pods {
		out.Pods = 0
	}
	return out
}

// hindered says what keeps pods from the memory that would be enough: their nodes, a quota or a LimitRange.
func (e *istiod) hindered(by *result.Enough) string {
	p := e.pod.limited(0, by.Limit)
	if asked := *resource.NewQuantity(by.Request, resource.BinarySI); asked.Cmp(*p.asked.Memory()) > 0 {
		p.asked[corev1.ResourceMemory] = asked
	}
	if refused := p.refused(); len(refused) > 0 {
		return refused[0]
	}
	if memory := p.memory(); memory.Value < by.Limit {
		return memory.Text
	}
	_, pending := p.running(int(e.Settings.Replicas.Value))
	return pending
}

// hardest is the case that needs most of its memory, of those that were asked for.
func (e *istiod) hardest() int {
	at := 0
	for i := range e.Cases {
		if c := e.Cases[i]; e.counts(&c) && (!e.counts(&e.Cases[at]) || ofMemory(c) > ofMemory(e.Cases[at])) {
			at = i
		}
	}
	return at
}

// fullness is the highest part of their memory that cases need.
func fullness(cases []result.Case) float64 {
	most := 0.0
	for _, c := range cases {
		most = max(most, ofMemory(c))
	}
	return most
}

func ofMemory(c result.Case) float64 { return float64(c.Peak) / float64(max(c.Memory, 1)) }
