package capacity

import (
	"container/heap"
	"math"
	"math/rand/v2"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// world is istiod's pods with the proxies that connect to them, from event to event. A
// connection goes to any pod that takes some, as kube-proxy chooses, and stays there until
// it or the pod ends.
type world struct {
	random *rand.Rand
	age    float64 // seconds until istiod ends a connection; 0: never
	accept float64 // connections that a pod takes each second; 0: any
	start  float64 // seconds until a new pod takes connections; 0: none comes
	late   float64 // by how many more one may be ready after others that started with it

	now     float64
	queue   timers
	pods    []simulatedPod
	ready   []int // of pods: those that take connections
	proxies []simulatedProxy
	rollout rollout
	coming  int // pods that start
	refused int
	outage  float64 // seconds in which no pod took connections
}

type simulatedPod struct {
	connections int
	free        float64 // when it takes the next connection
}

type simulatedProxy struct {
	pod     int // -1: not connected
	attempt int // of connecting, that failed
	timer   int // the one that counts
}

// timer is when a proxy connects or its connection ends; proxy -1: when a pod is ready.
type timer struct {
	at           float64
	proxy, count int
}

type timers []timer

func (t timers) Len() int           { return len(t) }
func (t timers) Less(i, j int) bool { return t[i].at < t[j].at }
func (t timers) Swap(i, j int)      { t[i], t[j] = t[j], t[i] }
func (t *timers) Push(x any)        { *t = append(*t, x.(timer)) }
func (t *timers) Pop() any {
	last := (*t)[len(*t)-1]
	*t = (*t)[:len(*t)-1]
	return last
}

// settled has the pods and their connections as they are long after any event.
func (w *world) settled(pods, connections int) {
	for range pods {
		w.add()
	}
	for range connections {
		proxy := len(w.proxies)
		w.proxies = append(w.proxies, simulatedProxy{})
		w.attach(proxy, w.ready[w.random.IntN(pods)], w.random.Float64()*w.life())
	}
}

// life is how long a connection lasts: gRPC's server varies it by a tenth
// (google.golang.org/grpc internal/transport/http2_server.go).
func (w *world) life() float64 { return w.age * (0.9 + 0.2*w.random.Float64()) }

func (w *world) add() {
	w.ready = append(w.ready, len(w.pods))
	w.pods = append(w.pods, simulatedPod{})
}

// attach has a proxy connected to a pod for so many seconds.
func (w *world) attach(proxy, pod int, seconds float64) {
	w.proxies[proxy].pod, w.proxies[proxy].attempt = pod, 0
	w.pods[pod].connections++
	if w.age > 0 {
		w.wake(proxy, w.now+seconds)
	}
}

func (w *world) wake(proxy int, at float64) {
	w.proxies[proxy].timer++
	heap.Push(&w.queue, timer{at, proxy, w.proxies[proxy].timer})
}

// Envoy waits at random up to a time that doubles with each attempt (Envoy
// source/extensions/config_subscription/grpc: 500 ms, at most 30 s).
const (
	firstWait = 0.5
	mostWait  = 30
)

// again has a proxy without a connection try in a while.
func (w *world) again(proxy int) {
	p := &w.proxies[proxy]
	p.pod = -1
	wait := min(firstWait*math.Pow(2, float64(p.attempt)), mostWait)
	p.attempt++
	w.wake(proxy, w.now+wait*w.random.Float64())
}

// connect tries a pod. One whose turn would come in more than a second is refused (Istio
// pilot/pkg/xds/discovery.go WaitForRequestLimit).
func (w *world) connect(proxy int) {
	if len(w.ready) == 0 {
		w.refused++
		w.again(proxy)
		return
	}
	pod := w.ready[w.random.IntN(len(w.ready))]
	at := w.now
	if w.accept > 0 {
		at = max(at, w.pods[pod].free)
		if at > w.now+1 {
			w.refused++
			w.again(proxy)
			return
		}
		w.pods[pod].free = at + 1/w.accept
	}
	w.attach(proxy, pod, at-w.now+w.life())
}

// end takes a pod away: its proxies connect anew.
func (w *world) end(at int) {
	pod := w.ready[at]
	w.ready = append(w.ready[:at:at], w.ready[at+1:]...)
	for proxy := range w.proxies {
		if w.proxies[proxy].pod == pod {
			w.again(proxy)
		}
	}
}

// leave has a proxy gone for good.
func (w *world) leave(proxy int) {
	p := &w.proxies[proxy]
	if p.pod >= 0 {
		w.pods[p.pod].connections--
	}
	p.pod = -1
	p.timer++ // none counts any more
}

// begin starts pods, if any come.
func (w *world) begin(pods int) {
	if w.start == 0 {
		return
	}
	for range pods {
		w.coming++
		at := w.now + w.start
		if w.late > 0 {
			at += w.late * w.random.Float64()
		}
		heap.Push(&w.queue, timer{at: at, proxy: -1})
	}
}

// until lets time pass.
func (w *world) until(at float64) {
	for len(w.queue) > 0 && w.queue[0].at <= at {
		t := heap.Pop(&w.queue).(timer)
		w.pass(t.at)
		switch {
		case t.proxy < 0:
			w.coming--
			w.add()
			w.rollout.proceed(w)
		case w.proxies[t.proxy].timer != t.count: // it was woken for something else since
		case w.proxies[t.proxy].pod >= 0:
			w.pods[w.proxies[t.proxy].pod].connections--
			w.again(t.proxy)
		default:
			w.connect(t.proxy)
		}
	}
	w.pass(at)
}

// pass moves the clock.
func (w *world) pass(at float64) {
	if len(w.ready) == 0 {
		w.outage += at - w.now
	}
	w.now = at
}

// look sums up what there is.
func (w *world) look() result.Moment {
	m := result.Moment{Seconds: int(w.now), Pods: len(w.ready)}
	list := make([]float64, len(w.ready))
	for i, pod := range w.ready {
		n := w.pods[pod].connections
		m.Connections += n
		m.Hottest = max(m.Hottest, n)
		list[i] = float64(n)
	}
	m.Variation = result.EvennessOf(list).Variation
	return m
}

// rollout replaces the old pods by new ones, as a Deployment does; the zero rollout:
// none is under way.
type rollout struct {
	pods, surge, unavailable int
	old, created             int
}

// proceed starts new pods and ends old ones, as far as the numbers allow.
func (r *rollout) proceed(w *world) {
	if r.old == 0 {
		return
	}
	for {
		starting := min(r.pods-r.created, r.pods+r.surge-len(w.ready)-w.coming)
		if starting > 0 {
			r.created += starting
			w.begin(starting)
		}
		if r.old == 0 || len(w.ready) <= r.pods-r.unavailable {
			return
		}
		w.end(0) // the old ones are first
		r.old--
	}
}
