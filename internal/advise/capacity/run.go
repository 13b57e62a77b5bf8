package capacity

import (
	"math"
	"math/rand/v2"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// run is what came of one simulation.
type run struct {
	even      int // seconds; never
	connected int // seconds until nearly all connections were made; never
	outage    float64
	hottest   int
	moments   []result.Moment
}

const never = math.MaxInt

const (
	tick       = 10    // seconds between two looks
	watched    = 600   // seconds, at the least, in which connections may become even
	evenEnough = 1.25  // times the floor
	longest    = 86400 // seconds of a simulation
)

func (s *Simulation) run(i *result.Istiod, of *result.Simulated, random *rand.Rand) run {
	w := &world{random: random, age: float64(i.Settings.ConnectionAge.Value), accept: float64(i.Settings.RequestsLimit.Value), start: s.ReadyAfter}
	w.settled(of.Pods, i.Load.Connections)
	s.strike(w, i, of.Connections)
	out, refused := run{even: never, connected: never}, 0
	for at, still := 0, 0; still <= max(watched, int(2*w.age)) && at <= longest; at += tick {
		w.until(float64(at))
		m := w.look()
		m.Refused, refused = w.refused-refused, w.refused
		out.moments, out.hottest, out.outage = append(out.moments, m), max(out.hottest, m.Hottest), w.outage
		all := m.Connections >= of.Connections-of.Connections/100
		if all && out.connected == never {
			out.connected = at
		}
		if w.coming > 0 || w.rollout.old > 0 {
			if !all {
				out.connected = never // a pod that ended later
			}
			continue
		}
		if m.Pods == 0 {
			break // for ever
		}
		if still += tick; all && m.Variation <= evenEnough*of.Floor {
			out.even = at
			break
		}
	}
	return out
}

// evenness sums up when runs, sorted by that, became even, and how many never did.
func evenness(runs []run) (*result.Even, int) {
	got := 0
	for got < len(runs) && runs[got].even != never {
		got++
	}
	median := runs[len(runs)/2].even
	if median == never {
		return nil, len(runs) - got
	}
	usual := got
	for runs[usual-1].even > median+median/2+watched/10 {
		usual--
	}
	return &result.Even{First: runs[0].even, Median: median, Last: runs[usual-1].even, Usual: usual, Latest: runs[got-1].even}, len(runs) - got
}

// tell fills in what the run came to.
func (r *run) tell(out *result.Simulated) {
	out.Hottest, out.Outage = r.hottest, int(r.outage)
	if r.connected != never {
		out.Connected = &r.connected
	}
	for _, m := range r.moments {
		out.Refused += m.Refused
		if m.Connections > 0 {
			out.Skew = max(out.Skew, float64(m.Hottest*m.Pods)/float64(m.Connections))
		}
		if m.Hottest > out.Bears {
			out.Outgrown += tick
		}
	}
	out.Curve = thinned(r.moments)
}

// points is how many moments of the curve are told, about.
const points = 12

// thinned keeps some moments, with the last, and adds up what was refused between them.
func thinned(all []result.Moment) []result.Moment {
	every, refused := max((len(all)+points-1)/points, 1), 0
	out := []result.Moment{}
	for n, m := range all {
		refused += m.Refused
		if n%every == 0 || n == len(all)-1 {
			m.Refused, refused = refused, 0
			out = append(out, m)
		}
	}
	return out
}
