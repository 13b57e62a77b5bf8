package capacity

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// farthest bounds what reach looks for.
const farthest = 10_000_000

// reach finds the connections of a pod, and the endpoints of the mesh, at which
// it needs 85 % and all of its memory.
func reach(now podLoad, all *result.Load, memory float64) result.Reach {
	connections := func(part float64) int {
		l := now
		return sort.Search(farthest, func(n int) bool {
			l.connections = float64(n + 1)
			return l.peak() > part*memory
		})
	}
	perEndpoint := float64(all.Assignments+all.PodBytes) / float64(max(all.Connections, 1)) / float64(max(all.Endpoints, 1))
	endpoints := func(part float64) int {
		l := now
		return sort.Search(farthest, func(n int) bool {
			l.endpoints = float64(n + 1)
			growth := l.endpoints / max(now.endpoints, 1)
			l.largestAssignment = now.largestAssignment * growth
			l.undiscovered = now.undiscovered * growth
			l.bytes = now.bytes + perEndpoint*(l.endpoints-now.endpoints)
			return l.peak() > part*memory
		})
	}
	return result.Reach{
		Connections85: connections(comfortable), Connections100: connections(1),
		Endpoints85: endpoints(comfortable), Endpoints100: endpoints(1),
	}
}

// knobs tells what would help the fullest pod in the hardest case; loads are those of
// the others, by revision.
func (e *istiod) knobs(others []Other, loads []map[controlPlane]result.Load) {
	e.Knobs = []result.Knob{}
	if e.Load.Connections == 0 {
		return
	}
	at := e.hardest()
	hardest, before := &e.Cases[at], e.loads[at]
	then := func(l result.Load) result.Load { return l }
	if hardest.Event {
		then = e.whatIf.on
	}
	add := func(after podLoad, bytes int64, text, needs string) {
		a, _ := before.pushCost()
		b, _ := after.pushCost()
		k := result.Knob{Text: text, Needs: needs, Memory: int64(before.peak() - after.peak()), CPU: a - b, Bytes: bytes}
		if k.Memory > hardest.Memory/100 || k.Bytes > 0 {
			e.Knobs = append(e.Knobs, k)
		}
	}
	for i, o := range others {
		l := e.actual.on(loads[i][controlPlane{e.Cluster, e.Revision}])
		if l.Connections == 0 {
			continue
		}
		after, small, large := before, then(l), then(e.Load)
		after.connections *= float64(small.Connections) / float64(large.Connections)
		after.names, after.bytes = float64(small.Names)/float64(small.Connections), float64(small.Bytes)/float64(small.Connections)
		after.services, after.endpoints = float64(small.Services), float64(small.Endpoints)
		after.largestAssignment = float64(small.LargestAssignments) / float64(small.Connections)
		after.undiscovered = float64(small.UndiscoveredPods)
		add(after, large.Bytes-small.Bytes, o.Text, o.Needs)
	}
	scoping := len(e.Knobs) // comes first: it saves processors and pushes, too
	early := "Existing connections stay on their current pods " + stay(e.Settings.ConnectionAge)
	if hardest.Event {
		early = "Start the new istiod pods before the load increases. " + early
	}
	pods := max(int(e.Settings.Replicas.Value), hardest.Pods)
	more := 2 * pods
	if e.Enough.Pods > pods {
		more = e.Enough.Pods
	}
	_, pending := e.plannedPod().running(more)
	early = joined(early, pending)
	spread := e.with(more)
	add(spread.loads[spread.hardest()], 0, fmt.Sprintf("Run %d istiod pods", more), early)
	fewer := before
	fewer.inFlight, fewer.extraInFlight = min(before.inFlight, lowThrottle), 0
	add(fewer, 0, fmt.Sprintf("Set PILOT_PUSH_THROTTLE=%d", lowThrottle), "Full pushes will take longer")
	if before.gcPercent > lowGC {
		often := before
		often.gcPercent = lowGC
		add(often, 0, fmt.Sprintf("Set GOGC=%d", lowGC), "More frequent garbage collection uses about 25% more CPU while proxies connect")
	}
	slices.SortStableFunc(e.Knobs[scoping:], func(a, b result.Knob) int { return cmp.Compare(b.Memory, a.Memory) })
}

// lowThrottle is a push throttle below what istiod chooses with any processors.
const lowThrottle = 10

// lowGC is the GOGC that was measured beside Go's own of 100 (conformance/measurements.md).
const lowGC = 50
