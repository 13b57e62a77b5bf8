package capacity

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Event is what a simulation begins with.
type Event struct {
	Restart     bool
	Lose        int    // pods
	Scale       int    // to so many pods; 0: as they are
	Connections Amount // new ones come at once
	Text        string // as it was written
}

// WhatIf is the event for an estimate: the connections that come.
func (e *Event) WhatIf() WhatIf {
	if e.Connections == (Amount{}) {
		return WhatIf{}
	}
	return WhatIf{Connections: e.Connections, Text: e.Text}
}

// ParseEvent reads "restart", "lose=20", "scale=34" or "connections=x3"; several are
// separated by commas and happen at once.
func ParseEvent(text string) (Event, error) {
	e := Event{Text: text}
	for part := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(part, "=")
		var err error
		switch {
		case part == "restart":
			e.Restart = true
		case name == "lose":
			e.Lose, err = parsePods(value)
		case name == "scale":
			e.Scale, err = parsePods(value)
		case name == "connections":
			e.Connections, err = parseAmount(value)
		default:
			return e, fmt.Errorf("unknown event %q: use restart, lose=PODS, scale=PODS or connections=x3", part)
		}
		if err != nil {
			return e, fmt.Errorf("%s: %w", part, err)
		}
	}
	if e.Restart && e.Lose+e.Scale > 0 {
		return e, fmt.Errorf("the restart event cannot be combined with lose=PODS or scale=PODS")
	}
	return e, nil
}

// MaxSimulatedPods is the largest number of istiod pods in a simulation.
const MaxSimulatedPods = 1000

func parsePods(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > MaxSimulatedPods {
		return 0, fmt.Errorf("use a number of pods from 1 to %d", MaxSimulatedPods)
	}
	return n, nil
}

// Simulation is how an event is simulated.
type Simulation struct {
	Event      Event
	ReadyAfter float64 // seconds until a new pod takes connections; 0: no new ones come
	Seed       uint64
	Runs       int // each with other random numbers
}

// All simulates the event for istiods as they were estimated; a number of connections is
// that of all together. It refuses to lose more pods than there are.
func (s *Simulation) All(list []result.Istiod) ([]result.Simulated, error) {
	all, out := 0, []result.Simulated{}
	for i := range list {
		all += list[i].Load.Connections
		if pods := list[i].Settings.Replicas.Value; int64(s.Event.Lose) > pods {
			return nil, fmt.Errorf("lose=%d: istiod revision %s has only %s", s.Event.Lose, list[i].Revision, counted(int(pods), "pod"))
		}
	}
	for i := range list {
		own := *s
		own.Event.Connections = s.Event.Connections.part(list[i].Load.Connections, all)
		out = append(out, own.Of(&list[i]))
	}
	return out, nil
}

// Of simulates the event for an istiod as it was estimated.
func (s *Simulation) Of(i *result.Istiod) result.Simulated {
	pods := min(int(i.Settings.Replicas.Value), MaxSimulatedPods)
	out := result.Simulated{
		Revision: i.Revision, Pods: pods, Runs: s.Runs, Bears: i.Reach.Connections100, Comfortable: i.Reach.Connections85,
		Connections: s.Event.Connections.of(i.Load.Connections), ConnectionAge: i.Settings.ConnectionAge, Assumed: i.Assumed,
		ConnectionsBefore: i.Load.Connections,
	}
	if configured := int(i.Settings.Replicas.Value); configured > pods {
		out.Assumed = append(slices.Clip(out.Assumed), fmt.Sprintf("istiod has %d pods instead of %d, which is more than a simulation supports",
			pods, configured))
	}
	for _, why := range i.Never {
		out.Assumed = append(slices.Clip(out.Assumed), "the istiod pods can start, although the following problem would stop them in a real "+
			"cluster. "+why)
	}
	out.After = s.after(pods)
	if age := i.Settings.ConnectionAge.Value; age > 0 {
		out.Reconnects = float64(out.Connections) / float64(age)
	}
	out.Floor = math.Sqrt(float64(out.After) / float64(max(out.Connections, 1)))
	runs := make([]run, s.Runs)
	for n := range runs {
		runs[n] = s.run(i, &out, rand.New(rand.NewPCG(s.Seed, uint64(n))))
	}
	slices.SortStableFunc(runs, func(a, b run) int { return cmp.Or(cmp.Compare(a.even, b.even), cmp.Compare(a.hottest, b.hottest)) })
	out.Even, out.Never = evenness(runs)
	runs[len(runs)/2].tell(&out)
	if s.Event.Connections != (Amount{}) && i.Enough.Pods > out.After {
		out.Early = s.early(i)
	}
	return out
}

// early simulates the scale-out to as many pods as the estimate found enough.
func (s *Simulation) early(i *result.Istiod) *result.Early {
	before := *s
	before.Event = Event{Scale: min(i.Enough.Pods, MaxSimulatedPods)}
	out := &result.Early{Pods: i.Enough.Pods}
	if even := before.Of(i).Even; even != nil {
		out.Seconds = even.Last
	}
	return out
}

// after is how many pods there are in the end.
func (s *Simulation) after(pods int) int {
	out := cmp.Or(s.Event.Scale, pods)
	if s.ReadyAfter == 0 {
		out = min(out, pods-min(s.Event.Lose, pods))
	}
	return out
}

// strike has the event happen.
func (s *Simulation) strike(w *world, i *result.Istiod, connections int) {
	pods := len(w.ready)
	for proxy := connections; proxy < len(w.proxies); proxy++ {
		w.leave(proxy)
	}
	for range connections - len(w.proxies) {
		w.proxies = append(w.proxies, simulatedProxy{})
		w.again(len(w.proxies) - 1)
	}
	for range min(s.Event.Lose, pods) {
		w.end(0)
	}
	wanted := cmp.Or(s.Event.Scale, pods)
	for len(w.ready) > wanted {
		w.end(0)
	}
	w.begin(wanted - len(w.ready))
	if s.Event.Restart {
		w.late = w.start
		w.rollout = rollout{pods: pods, old: pods, surge: part(i.Settings.MaxSurge, pods, true), unavailable: part(i.Settings.MaxUnavailable, pods, false)}
		if w.rollout.surge+w.rollout.unavailable == 0 {
			w.rollout.unavailable = 1 // as Kubernetes does
		}
		w.rollout.proceed(w)
	}
}
