package history_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/history"
	"github.com/mesh-audit/mesh-audit/internal/advise/series"
)

const memoryMetric, restartsMetric = "container_memory_working_set_bytes", "kube_pod_container_status_restarts_total"

func span(s *result.Span) string {
	if s == nil {
		return "none"
	}
	return s.From.Format("15:04") + " to " + s.To.Format("15:04")
}

// TestSilence: three pods have no connections for 12 minutes, and about as many afterwards. That is
// an outage if their memory fell or their containers restarted, and not known otherwise; so it is
// at the end, where only the other series tell that there was more time.
func TestSilence(t *testing.T) {
	pods := []string{"a", "b", "c"}
	var connections, stopped, zeros []series.Series
	for i, p := range pods {
		connections = append(connections, of("pilot_xds", p, 0, same(20, 100)...), of("pilot_xds", p, 32, same(20, 95+5*float64(i))...))
		stopped = append(stopped, of("pilot_xds", p, 0, same(20, 100)...))
		zeros = append(zeros, of("pilot_xds", p, 0, slices.Concat(same(20, 100), same(12, 0), same(20, 100))...))
	}
	with := func(list []series.Series, metric string, values ...float64) []series.Series {
		for _, p := range pods {
			list = append(slices.Clone(list), of(metric, p, 0, values...))
		}
		return list
	}
	crashed := slices.Concat(same(20, 1.2e9), same(12, 9e7), same(20, 1.2e9))
	for name, c := range map[string]struct {
		list            []series.Series
		outage, unknown string
		ended           int
	}{
		"connections alone":    {connections, "none", "10:19 to 10:32", 0},
		"memory went on":       {with(connections, memoryMetric, same(52, 1.2e9)...), "none", "10:19 to 10:32", 0},
		"memory fell":          {with(connections, memoryMetric, crashed...), "10:19 to 10:32", "none", 3},
		"restarts were seen":   {with(connections, restartsMetric, append(same(25, 1), same(27, 4)...)...), "10:19 to 10:32", "none", 3},
		"until the end":        {with(stopped, memoryMetric, same(40, 1.2e9)...), "none", "10:19 to 10:39", 0},
		"until the end, fell":  {with(stopped, memoryMetric, crashed[:40]...), "10:19 to 10:39", "none", 3},
		"nothing tells of one": {stopped, "none", "none", 0},
		"zeros in between":     {zeros, "10:19 to 10:32", "none", 3},
	} {
		h := told(t, halfHour, "", c.list...)
		ended := 0
		if h.Ended != nil {
			ended = h.Ended.Pods
		}
		if span(h.Outage) != c.outage || span(h.Unknown) != c.unknown || ended != c.ended {
			t.Errorf("%s: outage %s, unknown %s, %d ended; want %s, %s, %d", name, span(h.Outage), span(h.Unknown), ended, c.outage, c.unknown, c.ended)
		}
	}
}

// TestOutages: nobody is served three times, for 4, 8 and 4 minutes from one value to the next. Where
// values are missing and the containers' restarts are counted on, istiod was there.
func TestOutages(t *testing.T) {
	h := told(t, halfHour, "", of("pilot_xds", "a", 0, slices.Concat(same(20, 100), same(3, 0), same(20, 100), same(7, 0), same(20, 100), same(3, 0), same(5, 100))...))
	if o := h.Outages; o == nil || o.Times != 3 || o.Seconds != 16*60 || span(h.Outage) != "10:42 to 10:50" {
		t.Errorf("%+v, the longest %s", o, span(h.Outage))
	}
	missing := append(of("pilot_xds", "a", 0, same(20, 100)...).Points, of("pilot_xds", "a", 30, same(20, 100)...).Points...)
	connections := of("pilot_xds", "a", 0)
	connections.Points = missing
	if h = told(t, halfHour, "", connections, of(restartsMetric, "a", 0, same(50, 3)...)); !h.Unscraped || h.Outages != nil {
		t.Errorf("%+v, %+v: the container went on", h.Outages, h.Unknown)
	}
	if h = told(t, halfHour, "", connections); h.Unscraped || h.Unknown == nil {
		t.Errorf("%+v: nothing tells that there was an istiod", h.Unknown)
	}
}

// TestKilled: Kubernetes says why a container ended last, until it ends anew. What stands there from the
// beginning on may be long ago, unless it restarted since.
func TestKilled(t *testing.T) {
	why := func(pod, reason string, from int) series.Series {
		s := of("kube_pod_container_status_last_terminated_reason", pod, from, same(30-from, 1)...)
		s.Labels["reason"] = reason
		return s
	}
	h := told(t, halfHour, "", why("a", "OOMKilled", 12), why("b", "OOMKilled", 0), why("c", "Error", 5), why("d", "OOMKilled", 0), of(restartsMetric, "d", 0, append(same(20, 1), same(10, 2)...)...))
	if k := h.Killed; k == nil || k.Pods != 2 {
		t.Errorf("%+v, want a and d", k)
	}
	if h = told(t, halfHour, "", why("b", "OOMKilled", 0), why("c", "Error", 5)); h.Killed != nil {
		t.Errorf("%+v", h.Killed)
	}
}

// TestGrowth: over a day memory grows by 20 MB an hour on top of what pushes take and give back: 5/6 of
// 24 hours come to 400 MB. With twice the connections that is no leak, and memory that falls is none.
func TestGrowth(t *testing.T) {
	const minutes = 24*60 + 5 // the first five do not count
	values := func(f func(minute int) float64) []float64 {
		out := make([]float64, minutes)
		for i := range out {
			out[i] = f(i)
		}
		return out
	}
	leak := values(func(i int) float64 { return 5e8 + float64(i)*2e7/60 + float64(i%30)*3e6 })
	even, twice := same(minutes, 400), values(func(i int) float64 { return math.Floor(400 + 400*float64(i)/minutes) })
	day := values(func(i int) float64 { return 5e8 + 3e8*math.Sin(math.Pi*float64(i)/minutes) })
	for name, c := range map[string]struct {
		memory, connections []float64
		grown               float64
	}{"a leak": {leak, even, 400e6}, "more connections": {leak, twice, 0}, "a day": {day, even, 0}} {
		h := told(t, halfHour, "", of("pilot_xds", "a", 0, c.connections...), of(memoryMetric, "a", 0, c.memory...))
		grown := 0.0
		if h.Growth != nil {
			grown = float64(h.Growth.Bytes)
		}
		if math.Abs(grown-c.grown) > 5e6 {
			t.Errorf("%s: %+v, want %g", name, h.Growth, c.grown)
		}
	}
}

// TestCrashOfSome: four of six pods with 150 connections each are without values for some minutes,
// in which the other two have all 900; then each gets some back. A pod that misses scrapes while
// the others go on as before keeps what it had.
func TestCrashOfSome(t *testing.T) {
	for minutes := 1; minutes < 15; minutes += 4 {
		var list []series.Series
		for i := range 6 {
			name := fmt.Sprint("istiod-6d8f9b7c5d-aaaa", i)
			if i < 4 {
				list = append(list, of("pilot_xds", name, 0, same(20, 150)...), of("pilot_xds", name, 20+minutes, same(20, 50)...))
			} else {
				list = append(list, of("pilot_xds", name, 0, slices.Concat(same(20, 150), same(minutes, 450), same(20, 350))...))
			}
		}
		h := told(t, halfHour, "", list...)
		forced, most := 0, 0
		for _, q := range h.Quarters {
			forced, most = forced+q.Connections.Forced, max(most, q.Connections.Number)
		}
		if e := h.Ended; e == nil || e.Pods != 4 || e.Alive != 4 || e.Connections != 600 || forced != 600 || most != 900 {
			t.Errorf("%d minutes: %+v, %d forced, %d connections; want 4 pods, 600 of 900", minutes, e, forced, most)
		}
		for i := range list {
			for k := range list[i].Points {
				list[i].Points[k].Value = 150
			}
		}
		if h = told(t, halfHour, "", list...); h.Ended != nil || h.Skew.Worst.Connections != 900 || h.Skew.Worst.Uneven {
			t.Errorf("%d minutes without scrapes: %+v, %+v", minutes, h.Ended, h.Skew.Worst)
		}
	}
}

// TestGrowingMesh: a pod misses a scrape while the mesh grows by a half, and has as much as the others
// afterwards.
func TestGrowingMesh(t *testing.T) {
	all := slices.Concat(same(10, 100), same(10, 150))
	missed := slices.Clone(all)
	missed[10] = math.NaN()
	if h := told(t, halfHour, "", of("pilot_xds", "a", 0, missed...), of("pilot_xds", "b", 0, all...), of("pilot_xds", "c", 0, all...)); h.Ended != nil || h.Quarters[0].Connections.Forced != 0 {
		t.Errorf("%+v, %+v", h.Ended, h.Quarters[0].Connections)
	}
	if h := told(t, halfHour, "", of("pilot_xds", "a", 0, 3, 3, 0, 1), of("pilot_xds", "b", 0, 3, 3, 6, 5)); h.Ended != nil {
		t.Errorf("%+v, and three connections may end by chance", h.Ended)
	}
}

// TestRestartsOfOne: a pod that loses its connections twice is one pod, as Kubernetes has it.
func TestRestartsOfOne(t *testing.T) {
	h := told(t, halfHour, "", of("pilot_xds", "b", 0, same(30, 100)...), of("pilot_xds", "a", 0, slices.Concat(same(10, 100), same(1, 1), same(3, 20), same(16, 0))...),
		of(restartsMetric, "a", 0, slices.Concat(same(10, 7), same(4, 8), same(16, 9))...))
	if e := h.Ended; e == nil || e.Pods != 1 || e.Times != 2 || e.AllTimes != 2 || e.AllPods != 1 {
		t.Errorf("%+v, want one pod, twice", e)
	}
	if r := h.Restarts; r == nil || r.Times != 2 || r.Pods != 1 || r.From.Format("15:04") != "10:10" || r.To.Format("15:04") != "10:14" {
		t.Errorf("%+v, want two restarts of one pod at 10:10 and 10:14", r)
	}
	h = told(t, halfHour, "", of("process_start_time_seconds", "a", 0, 1.7e9, 1.7e9, 1.8e9, 1.8e9+50), of("process_start_time_seconds", "b", 0, 1.6e9, 1.6e9))
	if r := h.Restarts; r == nil || r.Times != 2 || r.Pods != 1 || r.From.Format("15:04") != "10:02" {
		t.Errorf("%+v, want two restarts, by when the process began", r)
	}
}

// TestHidden: of connections that last 30 minutes ± 10 % those that began together may all end
// within 6 minutes, and a pod gets a sixth of its share back within 5. So a restart in between is no
// more than that, until the series tell that none began together 33 minutes ago. With a step of 15
// minutes a half ends in any case, and a half comes back. Where connections last for ever all is told.
func TestHidden(t *testing.T) {
	for step, want := range map[int]string{1: "none", 2: "none", 5: "10:00 to 10:33", 15: "10:00 to 11:00"} {
		s := of("pilot_xds", "a", 0, same(60/step+1, 100)...)
		for i := range s.Points {
			s.Points[i].Time += int64(i*(step-1)) * 60_000
		}
		if h := told(t, halfHour, "", s); span(h.Hidden) != want {
			t.Errorf("every %d minutes: hidden %s, want %s", step, span(h.Hidden), want)
		}
		if h := told(t, history.Settings{}, "", s); h.Hidden != nil {
			t.Errorf("every %d minutes, for ever: hidden", step)
		}
	}
}

// TestWaves has 600 connections that all begin together on four pods, last 30 minutes ± 10 %, and
// come back on any pod. Nobody loses them by force, until a pod restarts after 100 minutes.
func TestWaves(t *testing.T) {
	for _, step := range []int{1, 5} {
		for seed := range uint64(20) {
			random := rand.New(rand.NewPCG(seed, 1))
			lasts := func() float64 { return 30 * (0.9 + 0.2*random.Float64()) }
			var on [600]int
			var ends [600]float64
			for i := range on {
				on[i], ends[i] = random.IntN(4), lasts()
			}
			values := [4][]float64{}
			for minute := range 150 {
				for i := range on {
					if ends[i] < float64(minute) {
						on[i], ends[i] = random.IntN(4), ends[i]+lasts()
					}
					if minute == 101 && on[i] == 3 {
						on[i], ends[i] = random.IntN(3), float64(minute)+lasts()
					}
				}
				for p := range values {
					n := 0.0
					for i := range on {
						if on[i] == p {
							n++
						}
					}
					if minute%step > 0 {
						n = math.NaN()
					}
					values[p] = append(values[p], n)
				}
			}
			var list []series.Series
			for p, v := range values {
				list = append(list, of("pilot_xds", fmt.Sprint(p), 0, v...))
			}
			h := told(t, halfHour, "", list...)
			if e := h.Ended; e == nil || e.AllTimes != 1 || e.Pod != "3" || e.From.Sub(start) < 100*time.Minute {
				t.Errorf("every %d minutes, %d: %+v, want one restart of 3", step, seed, e)
			}
		}
	}
}

// TestEmptyPods: two pods have 100 connections each. Two more are known by their memory alone, as
// istiod has no pilot_xds before its first connection: 0 in a half of four pods vary by 100 %. Pods
// of others in the namespace are none.
func TestEmptyPods(t *testing.T) {
	list := []series.Series{of(memoryMetric, "istio-ingress-6d8f9b7c5d-aaaaa", 0, same(20, 2e8)...)}
	for i, pod := range []string{"istiod-6d8f9b7c5d-aaaaa", "istiod-6d8f9b7c5d-bbbbb", "istiod-6d8f9b7c5d-ccccc", "istiod-5c9b7d6f44-ddddd"} {
		if i < 2 {
			list = append(list, of("pilot_xds", pod, 0, same(20, 100)...), of(memoryMetric, pod, 0, same(20, 5e8)...))
		} else {
			list = append(list, of(memoryMetric, pod, 10, same(10, 2e8)...))
		}
	}
	h := told(t, halfHour, "", list...)
	if s := h.Skew.Now; s.Pods != 4 || s.Variation != 1 || !s.Uneven || h.Skew.Uneven.From.Format("15:04") != "10:10" || h.Ended != nil {
		t.Errorf("%+v, uneven %s, %+v", s, span(h.Skew.Uneven), h.Ended)
	}
	list = append(list, of("pilot_xds", "istiod-6d8f9b7c5d-ccccc", 18, 5, 10))
	if h = told(t, halfHour, "", list...); h.Skew.Now.Pods != 4 || h.Skew.Now.Connections != 210 || h.Quarters[0].Connections.Pods != 4 {
		t.Errorf("%+v, %+v", h.Skew.Now, h.Quarters[0].Connections)
	}
}

// TestClusters: proxies of a cluster, or of a namespace's istiod, do not go to the others.
func TestClusters(t *testing.T) {
	for _, label := range []string{"cluster", "k8s_cluster_name", "prometheus", "namespace"} {
		var list []series.Series
		for i, pod := range []string{"istiod-6d8f9b7c5d-aaaaa", "istiod-6d8f9b7c5d-bbbbb", "istiod-7f688d4d84-aaaaa", "istiod-7f688d4d84-bbbbb"} {
			s := of("pilot_xds", pod, 0, []float64{500, 500, 20, 20}[i])
			s.Labels[label] = []string{"eu", "eu", "us", "us"}[i]
			list = append(list, s)
		}
		if h := told(t, halfHour, "", list...); h.Skew.Worst.Uneven || h.Quarters[0].Connections.Number != 1040 {
			t.Errorf("%s: %+v", label, h.Skew.Worst)
		}
	}
	eu, us := of("pilot_xds", "", 0, 500), of("pilot_xds", "", 0, 20)
	eu.Labels, us.Labels = map[string]string{"instance": "10.0.0.1:15014", "cluster": "eu"}, map[string]string{"instance": "10.0.0.1:15014", "cluster": "us"}
	if h := told(t, halfHour, "", eu, us); h.Quarters[0].Connections.Number != 520 {
		t.Errorf("%+v: two clusters have the same address", h.Quarters[0].Connections)
	}
}

// TestStarting: pods that are throttled are replaced every four minutes, so each is always in its
// first five, and none is judged. One that is older says more.
func TestStarting(t *testing.T) {
	list := []series.Series{of("", "old", 0, same(40, 0.01)...)}
	for i := range 6 {
		list = append(list, of("", fmt.Sprint("new-", i), 10+4*i, same(4, 0.6)...))
	}
	h := told(t, halfHour, history.Throttled, list...)
	if s := h.Starting; s == nil || span(&s.Span) != "10:10 to 10:33" || s.Part != 0.6 || h.Throttling.Part != 0.01 {
		t.Errorf("%+v, %+v", s, h.Throttling)
	}
	if h = told(t, halfHour, history.Throttled, append(list, of("", "worse", 0, same(40, 0.5)...))...); h.Starting != nil || h.Throttling.Part != 0.5 {
		t.Errorf("%+v, %+v", h.Starting, h.Throttling)
	}
}
