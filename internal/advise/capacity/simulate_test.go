package capacity_test

import (
	"math"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
)

const minute = 60

// simulate is an event for so many pods and connections that are ended at an age.
func simulate(t *testing.T, event string, pods, connections, age int, readyAfter float64) *result.Simulated {
	t.Helper()
	e, err := capacity.ParseEvent(event)
	if err != nil {
		t.Fatal(err)
	}
	i := &result.Istiod{Load: result.Load{Connections: connections}, Settings: result.Settings{
		Replicas: result.Figure{Value: int64(pods)}, ConnectionAge: result.Figure{Value: int64(age)}, RequestsLimit: result.Figure{Value: 25}, MaxSurge: "1", MaxUnavailable: "0",
	}}
	s := capacity.Simulation{Event: e, ReadyAfter: readyAfter, Seed: 1, Runs: 20}
	out := s.Of(i)
	return &out
}

func TestReconnects(t *testing.T) {
	for age, want := range map[int]float64{30 * minute: 2, 15 * minute: 4, 0: 0} {
		if have := simulate(t, "scale=24", 24, 3600, age, 30).Reconnects; have != want {
			t.Errorf("3,600 connections at %d s: %v/s, want %v", age, have, want)
		}
	}
}

// TestScaleOut: of 2,908 connections on 24 pods a part of t/age has moved after t. Those
// of 34 pods are within 1.25 of their floor when all but 0.126 have: after 13.1 and 26.2
// minutes. 17.5 and 36.5 were seen in the field.
func TestScaleOut(t *testing.T) {
	for age, want := range map[int][2]int{15 * minute: {11 * minute, 16 * minute}, 30 * minute: {22 * minute, 31 * minute}} {
		s := simulate(t, "scale=34", 24, 2908, age, 30)
		if e := s.Even; e == nil || e.First < want[0] || e.Latest > want[1] || e.Usual != s.Runs || s.Never != 0 || s.After != 34 {
			t.Errorf("at %d s: even after %+v s, want %v", age, e, want)
		}
		if floor := math.Sqrt(34. / 2908); math.Abs(s.Floor-floor) > 1e-9 {
			t.Errorf("the floor is %v, want %v", s.Floor, floor)
		}
	}
	if s := simulate(t, "scale=34", 24, 2908, 0, 30); s.Even != nil || s.Curve[len(s.Curve)-1].Variation < 0.6 {
		t.Errorf("connections that never end became even: %+v", s)
	}
}

// TestLostPods: 4 of 24 pods get all connections, and keep them when the others are back.
func TestLostPods(t *testing.T) {
	s := simulate(t, "lose=20", 24, 2908, 30*minute, 120)
	worst := 0.0
	for _, m := range s.Curve {
		worst = max(worst, m.Variation)
	}
	if s.Skew < 4 || s.Skew > 8 || worst <= 1 {
		t.Errorf("the hottest pod has %.1f times the mean, the variation is %.2f at the worst", s.Skew, worst)
	}
	alone := simulate(t, "lose=20", 24, 2908, 30*minute, 0)
	if last := alone.Curve[len(alone.Curve)-1]; alone.After != 4 || last.Pods != 4 || last.Connections < 2908*99/100 || last.Hottest > 2908/4*115/100 {
		t.Errorf("without replacements: %+v", alone)
	}
}

// TestMedianRun: of two pods one has by chance more than 1.25 floors in a run of thirteen (|z|
// above √3.125), for ever if connections never end. The answer is the median run's.
func TestMedianRun(t *testing.T) {
	s := simulate(t, "lose=2", 2, 300, 0, 30)
	if e := s.Even; e == nil || e.Median > 2*minute || s.Never == 0 || s.Never > 5 || e.Usual+s.Never != s.Runs {
		t.Errorf("even after %+v, never in %d runs", e, s.Never)
	}
	if s = simulate(t, "lose=2", 2, 300, 30*minute, 30); s.Never != 0 || s.Even.Usual == s.Runs || s.Even.Last > 5*minute || s.Even.Latest < 20*minute {
		t.Errorf("even after %+v, never in %d runs", s.Even, s.Never)
	}
}

// TestOutage: without any pod there is no istiod until new ones are ready, or for ever.
func TestOutage(t *testing.T) {
	if s := simulate(t, "lose=24", 24, 2908, 30*minute, 120); s.Outage != 120 || s.Connected == nil || *s.Connected < 120 || *s.Connected > 160 {
		t.Errorf("no istiod for %d s, connected after %v", s.Outage, s.Connected)
	}
	if s := simulate(t, "lose=23", 24, 2908, 30*minute, 120); s.Outage != 0 {
		t.Errorf("no istiod for %d s, and one pod was left", s.Outage)
	}
	if s := simulate(t, "lose=24", 24, 2908, 30*minute, 0); s.After != 0 || s.Connected != nil || s.Even != nil || len(s.Curve) != 1 {
		t.Errorf("%+v", s)
	}
}

// TestSimulatedRestart: of 24 pods that are replaced one by one, the last old one has
// (1 + 1/24)^23 times its share, as TestRollingRestart has it.
func TestSimulatedRestart(t *testing.T) {
	s := simulate(t, "restart", 24, 24000, 0, 60)
	want := 1000 * math.Pow(1+1./24, 23)
	if have := float64(s.Hottest); math.Abs(have-want) > 0.1*want || s.After != 24 {
		t.Errorf("%d connections on the fullest, want %.0f", s.Hottest, want)
	}
}

// TestReadyByAndBy: pods that start together are not ready together, so that the first get more than
// their share: less than where each is ready long after the other (1,441 of 500, TestRollingRestart).
func TestReadyByAndBy(t *testing.T) {
	i := &result.Istiod{Load: result.Load{Connections: 4000}, Settings: result.Settings{Replicas: result.Figure{Value: 8}, MaxSurge: "100%", MaxUnavailable: "25%"}}
	s := capacity.Simulation{Event: capacity.Event{Restart: true}, ReadyAfter: 30, Seed: 1, Runs: 20}
	if out := s.Of(i); out.Hottest < 2*500 || out.Hottest > 1441+100 {
		t.Errorf("%d connections on the fullest of 8 pods", out.Hottest)
	}
}

// TestFewer: half of the connections leave, from all pods alike; and nobody loses pods that are not there.
func TestFewer(t *testing.T) {
	s := simulate(t, "connections=x0.5", 4, 4000, 0, 30)
	if last := s.Curve[len(s.Curve)-1]; s.Connections != 2000 || last.Connections != 2000 || last.Hottest > 600 || s.Even == nil {
		t.Errorf("%+v", s)
	}
	all := capacity.Simulation{Event: capacity.Event{Lose: 30}, ReadyAfter: 30, Runs: 1}
	if _, err := all.All([]result.Istiod{{Revision: "default",
		Settings: result.Settings{Replicas: result.Figure{Value: 24}}}}); err == nil || !strings.Contains(err.Error(), "has only 24 pods") {
		t.Errorf("%v", err)
	}
}

// TestRefused: a pod takes 25 connections a second and refuses those that would wait for
// more than one. The 5,000 of the pod that is lost need 200 s.
func TestRefused(t *testing.T) {
	s := simulate(t, "lose=1", 2, 10000, 0, 0)
	last := s.Curve[len(s.Curve)-1]
	if s.Refused == 0 || last.Connections < 9900 || last.Seconds < 4900/25 || last.Seconds > 2*5000/25 {
		t.Errorf("%d refused, %+v, want all connected from 200 s on", s.Refused, last)
	}
}

func TestEventErrors(t *testing.T) {
	for text, want := range map[string]string{
		"": "use restart", "explode": "use restart", "lose": "from 1 to 1000", "scale=0": "from 1 to 1000",
		"scale=1e3": "from 1 to 1000", "connections=x0": "positive multiplier", "restart,lose=2": "cannot be combined",
	} {
		if _, err := capacity.ParseEvent(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
