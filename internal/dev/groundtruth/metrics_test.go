package groundtruth

import (
	"fmt"
	"math/bits"
	"slices"
)

// days has bit n set for the day that ended n days ago.
type days uint64

const retention = 35

func lastDays(n int) days { return 1<<n - 1 }

func (d days) count() int { return bits.OnesCount64(uint64(d)) }

func (d days) hasEveryWeekday() bool {
	var weekdays days
	for ; d != 0; d >>= 7 {
		weekdays |= d & lastDays(7)
	}
	return weekdays == lastDays(7)
}

func (c call) days() (d days) {
	for age := c.remainder; age < retention; age += c.interval {
		d |= 1 << age
	}
	return d
}

// monitoring is the state of Prometheus.
type monitoring struct {
	gaps         []string
	young        *workload
	unscraped    map[*workload]bool
	lacksZtunnel bool
	// The days on which Prometheus kept these series.
	clientSeries, serverSeries, tcpSeries, httpSeries days
	// dropped has the metrics that Prometheus never keeps.
	dropped []string
	// lastCalls are sent just before a job exits, so that no scrape of its sidecar has them.
	lastCalls map[pair]bool
}

func newMonitoring(d dice, m *mesh) *monitoring {
	all := lastDays(retention)
	s := &monitoring{unscraped: map[*workload]bool{}, clientSeries: all, serverSeries: all, tcpSeries: all, httpSeries: all}
	for _, w := range m.workloads {
		s.unscraped[w] = w.isCronJob && d.chance(75) // most jobs end between two scrapes
	}
	for range pick(d, []int{0, 1, 1, 1, 2}) {
		s.gaps = append(s.gaps, s.addGap(d, m))
	}
	return s
}

func (s *monitoring) addGap(d dice, m *mesh) string {
	w := pick(d, filter(m.workloads, func(w *workload) bool { return w.proxy != noProxy }))
	kept := pick(d, []days{0, lastDays(3), lastDays(retention) &^ lastDays(20)})
	switch d.IntN(10) {
	case 0, 1, 2:
		for _, other := range m.workloads {
			s.unscraped[other] = s.unscraped[other] || other.namespace == w.namespace
		}
		s.lacksZtunnel = s.lacksZtunnel || w.proxy == ztunnel
		return "namespace " + w.namespace + " is not scraped"
	case 3, 4:
		s.unscraped[w] = true
		return w.String() + " is not scraped"
	case 5, 6:
		s.young = w
		return w.String() + " is 3 days old"
	case 7:
		s.clientSeries = kept
		return fmt.Sprintf("client-side series exist on the days %b", kept)
	case 8:
		s.tcpSeries = kept
		return fmt.Sprintf("TCP series exist on the days %b", kept)
	default:
		s.serverSeries = kept
		return fmt.Sprintf("server-side series exist on the days %b", kept)
	}
}

func (s *monitoring) lifetime(w *workload) days {
	if w != nil && w == s.young {
		return lastDays(3)
	}
	return lastDays(retention)
}

// scraped returns the days on which Prometheus scraped the proxy that serves a workload.
func (s *monitoring) scraped(w *workload) days {
	switch {
	case w.proxy == noProxy, w.proxy == ztunnel && s.lacksZtunnel, w.proxy != ztunnel && s.unscraped[w]:
		return 0
	case w.proxy == ztunnel:
		return lastDays(retention)
	}
	return s.lifetime(w)
}

// series has the labels that tell requests apart. A nil client or service is reported as unknown.
type series struct {
	seriesKind
	proxy       *workload
	client      *workload
	service     *service
	passthrough bool
	mutualTLS   bool
}

type seriesKind struct{ byServer, byZtunnel, isHTTP bool }

// seriesOf returns the series that Prometheus stores if a request is sent on some days. It follows Istio's statistics filter
// (github.com/istio/proxy, istio_stats.cc) and ztunnel (github.com/istio/ztunnel, src/proxy/metrics.rs).
func (s *monitoring) seriesOf(c *config, p pair, sent days) map[series]days {
	return s.seriesAs(p.to.isHTTP, c, p, sent)
}

func (s *monitoring) seriesAs(isHTTP bool, c *config, p pair, sent days) map[series]days {
	stored := map[series]days{}
	add := func(one series, kept days) {
		one.byZtunnel = one.proxy.proxy == ztunnel
		one.isHTTP = isHTTP && !one.byZtunnel
		if one.isHTTP {
			kept &= s.httpSeries
		} else {
			kept &= s.tcpSeries
		}
		if on := sent & kept & s.scraped(one.proxy) & s.lifetime(p.client) & s.lifetime(p.to.backend); on != 0 {
			stored[one] = on
		}
	}
	d := c.deliver(p)
	parsesHTTP := d.captured && isHTTP && p.client.proxy != ztunnel
	if d.captured && !s.lastCalls[p] {
		one := series{proxy: p.client, client: p.client, passthrough: d.passthrough}
		if !d.passthrough {
			one.service = d.cluster
		} else if parsesHTTP { // the Host header names it
			one.service = p.to
		}
		add(one, s.clientSeries)
	}
	if server := p.to.backend; server != nil {
		one := series{seriesKind: seriesKind{byServer: true}, proxy: server, service: d.cluster, mutualTLS: d.mutualTLS}
		if d.cluster.original != nil && server.proxy == sidecar { // an inbound cluster has the first Service of its port
			one.service = d.cluster.original
		}
		if d.mutualTLS {
			one.client = p.client
		}
		add(one, s.serverSeries)
	}
	return stored
}

// world is a mesh with its stored metrics.
type world struct {
	*mesh
	*monitoring
	stored map[series]days
	kinds  map[seriesKind]days
}

func newWorld(d dice, change damage) *world {
	m := newMesh(d)
	w := &world{mesh: m, monitoring: newMonitoring(d, m), stored: map[series]days{}, kinds: map[seriesKind]days{}}
	if change != nil {
		change(w, d)
	}
	// A weekly request to a new server might not have been sent yet. No data can show such a request.
	m.calls = filter(m.calls, func(c call) bool { return c.days()&w.lifetime(c.to.backend) != 0 })
	for _, c := range m.calls {
		for one, on := range w.seriesOf(m.base, c.pair, c.days()) {
			w.stored[one] |= on
			w.kinds[one.seriesKind] |= on
		}
	}
	return w
}

// isComplete reports a store without gaps, in which some sidecar has a request on every day.
func (w *world) isComplete() bool {
	var reported days
	for one, on := range w.stored {
		if !one.byServer && one.proxy.proxy == sidecar && one.isHTTP {
			reported |= on
		}
	}
	return len(w.gaps) == 0 && reported == lastDays(retention)
}

// disproves reports whether the data shows that a request is never sent: it would have left a series that does not exist,
// on more than seven days, with every weekday and a recent day, for which Prometheus has other series of that kind.
func (w *world) disproves(p pair) bool {
	leavesNewSeries := func(isHTTP bool) bool {
		for one, on := range w.seriesAs(isHTTP, w.base, p, lastDays(retention)) {
			on &= w.kinds[one.seriesKind] & w.evidentlyScraped(one.proxy)
			if w.stored[one] == 0 && on.count() > 7 && on.hasEveryWeekday() && on&lastDays(7) != 0 {
				return true
			}
		}
		return false
	}
	return leavesNewSeries(p.to.isHTTP) && (!p.to.hidesProtocol || leavesNewSeries(false))
}

// evidentlyScraped returns the days on which the data shows that a proxy was scraped.
func (w *world) evidentlyScraped(proxy *workload) (on days) {
	if !slices.Contains(w.dropped, proxyInfo) {
		return w.scraped(proxy)
	}
	for one, stored := range w.stored {
		if one.proxy == proxy {
			on |= stored
		}
	}
	return on
}

// isHidden reports a request of a client that is in no manifest, if no series names both the client and the host.
func (w *world) isHidden(c call) bool {
	for one := range w.seriesOf(w.base, c.pair, c.days()) {
		if one.client != nil && one.service != nil {
			return false
		}
	}
	return c.client.isAbsent
}

type verdict int

const (
	undecided verdict = iota // either result of diff is defensible
	breaking
	provenHarmless
)

// judge classifies an edit. For a breaking edit, it also returns a request that fails.
func (w *world) judge(head *config) (verdict, pair) {
	sends := func(p pair) bool { return !head.stopped[p.client] }
	for _, c := range w.calls {
		if sends(c.pair) && !head.deliver(c.pair).works && !w.isHidden(c) {
			return breaking, c.pair
		}
	}
	for _, p := range w.workingPairs() {
		if !sends(p) || head.deliver(p) == w.base.deliver(p) {
			continue
		}
		isDeclared := slices.Contains(p.client.named, p.to) || p.client.proxy == gateway && head.routed[p.to]
		isSent := slices.ContainsFunc(w.calls, func(c call) bool { return c.pair == p })
		if isDeclared || isSent || !w.disproves(p) {
			return undecided, p
		}
	}
	return provenHarmless, pair{}
}
