package pushes

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const (
	// ageTolerance covers gRPC's jitter of 10% in the maximum connection age, and the time to reconnect.
	ageTolerance = 0.15
	// shortestAge separates a connection age from a crash loop or an idle timeout, in seconds.
	shortestAge = 120
	// minAgeSamples is the number of proxies from which a common interval is no coincidence.
	minAgeSamples = 3

	// The jitter spreads scheduled reconnections over minutes. In a storm, such as a restart of istiod, at least stormConnections
	// and stormShare of the log's proxies connect within stormSeconds.
	stormSeconds     = 10
	stormConnections = 10
	stormShare       = 0.2
)

// schedule recognizes the reconnections that the maximum connection age causes. Ages are in seconds, and 0 if there is none.
type schedule struct {
	configured result.Figure
	observed   int64
	storms     map[int64]bool // by Unix time divided by stormSeconds
}

func (c *catalog) newSchedule() *schedule {
	var istiod *snapshot.Istiod
	for _, view := range c.views {
		for i := range view.Home.Snapshot.Istiods {
			if found := &view.Home.Snapshot.Istiods[i]; slices.Contains(c.revisions, mesh.RevisionOf(found)) {
				istiod = found
			}
		}
	}
	s := &schedule{configured: capacity.ConnectionAge(istiod), observed: c.commonInterval(), storms: map[int64]bool{}}
	if age := s.configured.Value; age > 0 && s.observed > age && !isNear(s.observed, age) { // the log lacks some istiod pods
		s.observed = 0
	}
	proxies := map[int64]int{}
	for _, proxy := range c.log.Proxies {
		for i, at := range proxy.Connections {
			if i == 0 || at/stormSeconds != proxy.Connections[i-1]/stormSeconds {
				proxies[at/stormSeconds]++
			}
		}
	}
	for window, n := range proxies {
		if n >= stormConnections && float64(n) >= stormShare*float64(len(c.log.Proxies)) {
			s.storms[window-1] = true
			s.storms[window] = true
			s.storms[window+1] = true
		}
	}
	c.addSlowStorms(s, proxies)
	return s
}

// addSlowStorms marks each minute in which half of all proxies connect. A short log alone does not show how many there are.
func (c *catalog) addSlowStorms(s *schedule, proxiesByWindow map[int64]int) {
	const (
		windows      = 60 / stormSeconds
		shortSeconds = 300
	)
	covered := c.log.Coverage()
	population := cmp.Or(int(covered.ProxySeconds/covered.Seconds), c.meshProxies)
	if population == 0 && covered.Seconds < shortSeconds {
		return
	}
	threshold := max(stormConnections, population/2, len(c.log.Proxies)/2)
	for first := range proxiesByWindow {
		connections := 0
		for i := range int64(windows) {
			connections += proxiesByWindow[first+i]
		}
		for i := int64(0); i < windows && connections >= threshold; i++ {
			s.storms[first+i] = true
		}
	}
}

// commonInterval returns the time after which most long-running proxies, of several workloads, connect again. It can be 0.
func (c *catalog) commonInterval() int64 {
	typical, running := map[*client]int64{}, 0
	for proxy, found := range c.clients.byProxy {
		if len(proxy.Connections) == 0 || found.reason == reconnection {
			running++
		}
		var intervals []int64
		for i := 1; i < len(proxy.Connections); i++ {
			intervals = append(intervals, proxy.Connections[i]-proxy.Connections[i-1])
		}
		if len(intervals) > 0 {
			typical[found] = median(intervals)
		}
	}
	if len(typical) < minAgeSamples {
		return 0
	}
	common := median(slices.Collect(maps.Values(typical)))
	agreeing, workloads := 0, map[workloadName]bool{}
	for found, interval := range typical {
		if isNear(interval, common) {
			agreeing++
			workloads[found.workload] = true
		}
	}
	if common < shortestAge || 2*agreeing <= running || len(workloads) < 2 {
		return 0
	}
	return common
}

func median(values []int64) int64 {
	slices.Sort(values)
	return values[len(values)/2]
}

func isNear(interval, age int64) bool {
	return math.Abs(float64(interval-age)) <= ageTolerance*float64(age)
}

// age prefers the log to the configuration.
func (s *schedule) age() int64 {
	if s.observed == 0 || isNear(s.observed, s.configured.Value) {
		return s.configured.Value
	}
	return s.observed
}

// explains reports whether the age explains one of a proxy's connections. A longer interval also counts,
// because the connections in between can go to an istiod pod that is not in the log.
func (s *schedule) explains(connections []int64, i int) bool {
	if s.age() == 0 || s.storms[connections[i]/stormSeconds] {
		return false
	}
	i = max(i, 1) // the interval before the first connection is unknown
	return i == len(connections) || float64(connections[i]-connections[i-1]) >= (1-ageTolerance)*float64(s.age())
}

func (s *schedule) explain(pods string) string {
	const flag = "--keepaliveMaxServerConnectionAge"
	minutes := textui.Count(int(math.Round(float64(s.age())/60)), "minute", "minutes")
	text := pods + " connected again, and received all configuration. "
	switch isAssumed := s.configured.From == result.Presumed; {
	case !isAssumed && s.age() != s.configured.Value:
		return text + "Connections end after about " + minutes + ", which differs from istiod's " + flag +
			". Check for a limit in a load balancer in front of istiod"
	case isAssumed && s.observed == 0:
		return text + "By default, istiod closes each connection after about " + minutes + " (" + flag + ")"
	}
	return text + "istiod closes each connection after about " + minutes + " (" + flag + ")"
}

// reasonOf returns the reason for most of a proxy's connections in the period.
func (w *Workload) reasonOf(p *pushlog.Proxy) requestReason {
	reason := w.clients.byProxy[p].reason
	if reason != reconnection {
		return reason
	}
	first, _ := slices.BinarySearch(p.Connections, w.period.Start.Unix())
	count, scheduled := w.period.Requests[p].Connections, 0
	if count == 0 {
		return subscription
	}
	first = min(first, len(p.Connections)-count)
	for i := range count {
		if w.schedule.explains(p.Connections, first+i) {
			scheduled++
		}
	}
	if 2*scheduled > count {
		return scheduledReconnection
	}
	return reconnection
}
