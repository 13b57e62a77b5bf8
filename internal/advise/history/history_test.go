package history_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/history"
	"github.com/mesh-audit/mesh-audit/internal/advise/series"
)

// start is a whole quarter of an hour.
var start = time.Date(2026, 12, 17, 10, 0, 0, 0, time.UTC)

// of is a series of a pod, one value a minute from the minute on; NaN: none.
func of(metric, pod string, from int, values ...float64) series.Series {
	s := series.Series{Name: metric, Labels: map[string]string{"pod": pod, "container": "discovery"}}
	for i, v := range values {
		if !math.IsNaN(v) {
			s.Points = append(s.Points, series.Point{Time: start.Add(time.Duration(from+i) * time.Minute).UnixMilli(), Value: v})
		}
	}
	return s
}

func same(n int, v float64) []float64 {
	out := make([]float64, n)
	for i := range out {
		out[i] = v
	}
	return out
}

func told(t *testing.T, s history.Settings, what string, list ...series.Series) *result.History {
	t.Helper()
	h, err := history.Of([]history.Source{{Name: "file", What: what, File: &series.File{Series: list}}}, s)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

var halfHour = history.Settings{ConnectionAge: result.Figure{Value: 1800}}

// TestCirculation: connections that end by age are told from those of a pod that ends, from
// a container that begins anew, and from a missed scrape.
func TestCirculation(t *testing.T) {
	a := append(append(same(20, 300), math.NaN(), math.NaN()), same(23, 300)...) // a gap, no loss
	b := append(same(20, 300), same(25, 10)...)                                  // began anew
	d := []float64{}
	for i := range 45 { // a new pod gets its share, this old one loses a thirtieth a minute
		d = append(d, math.Round(300*math.Pow(29.0/30, float64(i))))
	}
	h := told(t, halfHour, "", of("pilot_xds", "a", 0, a...), of("pilot_xds", "b", 0, b...), of("pilot_xds", "c", 0, same(25, 200)...), of("pilot_xds", "d", 0, d...))
	var have []string
	for _, q := range h.Quarters {
		have = append(have, fmt.Sprintf("%s forced %d ended %d", q.From.Format("15:04"), q.Connections.Forced, q.Connections.Ended))
	}
	if want := "10:00 forced 0 ended 0, 10:15 forced 490 ended 2, 10:30 forced 0 ended 0"; strings.Join(have, ", ") != want {
		t.Errorf("%s\nwant %s", strings.Join(have, ", "), want)
	}
	if q := h.Quarters[0].Connections; q.ByAge != q.Number/2 {
		t.Errorf("%+v: half of the connections end in half of their age", q)
	}
	if e := h.Ended; e == nil || e.Pods != 2 || e.Alive != 1 || e.Connections != 490 {
		t.Errorf("%+v, want two pods with 490, of which one is alive", e)
	}
}

// TestWave: connections that were all made at once end within a fifth of their age, a half
// hour later, by nobody's force.
func TestWave(t *testing.T) {
	values := same(27, 600)
	for i := range 7 {
		values = append(values, 600-100*float64(i))
	}
	if h := told(t, halfHour, "", of("pilot_xds", "a", 0, append(values, same(10, 0)...)...)); h.Ended != nil || h.Quarters[1].Connections.Forced+h.Quarters[2].Connections.Forced != 0 {
		t.Errorf("%+v, %+v", h.Ended, h.Quarters)
	}
}

// TestSkew: 20, 20 and 80 connections vary by √800 of a mean of 40; chance leaves √(3/120).
func TestSkew(t *testing.T) {
	h := told(t, halfHour, "connections",
		of("", "a", 0, 40, 20, 25, 40), of("", "b", 0, 40, 20, 25, 40), of("", "c", 0, 40, 80, 70, 40))
	w := h.Skew.Worst
	if fmt.Sprintf("%s %d %.3f %.3f %v", w.Fullest, w.Most, w.Variation, w.Floor, w.Uneven) != "c 80 0.707 0.158 true" || h.Skew.Now.Uneven {
		t.Errorf("%+v", h.Skew)
	}
	if u := h.Skew.Uneven; u == nil || u.From.Minute() != 1 || u.To.Minute() != 2 {
		t.Errorf("uneven %+v, want two minutes", u)
	}
}

// TestChance: connections that were thrown on three pods at random, anew each minute of a
// day, are never called uneven.
func TestChance(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	pods := [3][]float64{}
	for range 1440 {
		var now [3]float64
		for range 300 {
			now[random.IntN(3)]++
		}
		for i, n := range now {
			pods[i] = append(pods[i], n)
		}
	}
	if h := told(t, halfHour, "", of("pilot_xds", "a", 0, pods[0]...), of("pilot_xds", "b", 0, pods[1]...), of("pilot_xds", "c", 0, pods[2]...)); h.Skew.Worst.Uneven {
		t.Errorf("%+v", h.Skew.Worst)
	}
}

// TestThrottling: of 600 periods a minute 186 were throttled (31 %), while the pod used
// 0.174 processors, 29 % of 0.6. So it used up 0.174/0.31 = 0.56 at the most in these, and
// no less than in any minute. Its first minutes do not count, nor do other containers.
func TestThrottling(t *testing.T) {
	counter := func(steps ...float64) []float64 {
		out := []float64{1000}
		for _, s := range steps {
			out = append(out, out[len(out)-1]+s)
		}
		return out
	}
	sidecar := of("container_cpu_cfs_throttled_periods_total", "a", 0, 0, 600)
	sidecar.Labels["container"] = "istio-proxy"
	h := told(t, history.Settings{CPU: 0.6}, "",
		of("container_cpu_cfs_periods_total", "a", 0, counter(600, 600, 600)...),
		of("container_cpu_cfs_throttled_periods_total", "a", 0, counter(0, 186, 6)...),
		of("container_cpu_usage_seconds_total", "a", 0, counter(3, 60*0.174, 12)...),
		of("container_cpu_cfs_periods_total", "new", 2, counter(600)...),
		of("container_cpu_cfs_throttled_periods_total", "new", 2, counter(600)...),
		of("container_cpu_usage_seconds_total", "b", 0, 500, 2, 14), // a reset
		sidecar)
	x := h.Throttling
	if fmt.Sprintf("%s %s %.2f %.3f %.1f", x.Pod, x.Time.Format("15:04"), x.Part, x.Use, x.Limit) != "a 10:02 0.31 0.174 0.6" {
		t.Errorf("%+v", x)
	}
	if x.Quota == nil || fmt.Sprintf("%.2f %.2f", x.Quota[0], x.Quota[1]) != "0.20 0.56" {
		t.Errorf("%v, want 0.20 to 0.56", x.Quota)
	}
	if last := h.Taken[len(h.Taken)-1]; last.For != "" || !strings.Contains(last.Why, `container "istio-proxy"`) {
		t.Errorf("%+v, want it unused", last)
	}
}

// TestUse: the pod is told that is nearest to its limit, not the one that uses most.
func TestUse(t *testing.T) {
	h := told(t, history.Settings{}, "", of("container_cpu_usage_seconds_total", "a", 0, 0, 54), of("container_cpu_usage_seconds_total", "b", 0, 0, 60),
		series.Series{Name: "kube_pod_container_resource_limits", Labels: map[string]string{"exported_pod": "a", "pod": "kube-state-metrics", "resource": "cpu"}, Points: of("", "", 0, 1, 1).Points},
		series.Series{Name: "kube_pod_container_resource_limits", Labels: map[string]string{"exported_pod": "b", "pod": "kube-state-metrics", "resource": "cpu"}, Points: of("", "", 0, 4, 4).Points})
	if p := h.Processors; p == nil || fmt.Sprintf("%s %.1f %g", p.Pod, p.Used, p.Limit) != "a 0.9 1" {
		t.Errorf("%+v", p)
	}
}

// TestThrottledAs: raw values tell percentages from parts of 1 only if they are above 1, and
// then the others of the file are percentages, too; a quotient of rates may be a little more
// than 1.
func TestThrottledAs(t *testing.T) {
	formatted := of("", "a", 0, 0.005)
	formatted.Percent = true
	for _, c := range []struct {
		what string
		of   series.Series
		part float64
		as   string
	}{
		{history.Throttled, of("", "a", 0, 0.5, 31), 0.31, "percentages, because some"},
		{history.Throttled, of("", "a", 0, 0.31), 0.31,
			"ratios from 0 to 1, so the peak of 0.31 means that 31% of CPU periods were throttled. " +
				"If the values are percentages, use throttled-percent=file"},
		{history.Throttled, of("", "a", 0, 0.31, 1.002), 1, "ratios"},
		{history.ThrottledPercent, of("", "a", 0, 0.31), 0.0031, ""},
		{history.Throttled, formatted, 0.005, ""},
	} {
		h := told(t, history.Settings{}, c.what, c.of)
		if as := h.Taken[0].As; math.Abs(h.Throttling.Part-c.part) > 1e-9 || !strings.HasPrefix(as, c.as) || (as == "") != (c.as == "") {
			t.Errorf("%+v as %s: %v taken as %q, want %v, %q", c.of.Points, c.what, h.Throttling.Part, as, c.part, c.as)
		}
	}
}

// TestScrapedTwice: a pod that several jobs scrape, one without a label for it, one at another port
// and without versions, and one by its name, has its connections once; those of proxies of two versions add up.
func TestScrapedTwice(t *testing.T) {
	labelled := func(pod string, value float64, labels ...string) series.Series {
		s := of("pilot_xds", pod, 0, value)
		for i := 0; i < len(labels); i += 2 {
			s.Labels[labels[i]] = labels[i+1]
		}
		return s
	}
	bare := labelled("a", 100, "version", "1.30.0", "instance", "10.0.0.1:15014", "job", "istiod")
	delete(bare.Labels, "pod")
	summed := labelled("a", 120, "instance", "10.0.0.1:9090", "job", "sums")
	delete(summed.Labels, "pod")
	named := labelled("istiod-7f688d4d8-aaaaa", 110, "version", "1.30.0", "instance", "istiod-7f688d4d8-aaaaa:15014")
	delete(named.Labels, "pod")
	if s := told(t, halfHour, "", labelled("istiod-7f688d4d8-aaaaa", 110, "version", "1.30.0", "instance", "10.0.0.1:15014"), named).Skew.Now; s.Pods != 1 || s.Connections != 110 {
		t.Errorf("%+v, want one pod", s)
	}
	h := told(t, halfHour, "",
		labelled("a", 100, "version", "1.30.0", "instance", "10.0.0.1:15014", "job", "pods"), bare, summed,
		labelled("a", 20, "version", "1.31.0", "instance", "10.0.0.1:15014", "job", "pods"),
		labelled("b", 110, "version", "1.30.0", "job", "pods"), labelled("b", 110, "version", "1.30.0", "job", "istiod"))
	if s := h.Skew.Now; s.Pods != 2 || s.Connections != 230 || s.Most != 120 {
		t.Errorf("%+v, want 120 and 110", s)
	}
}

// TestLastScrape: at the end a pod has no value. It ended if the others got its connections, or
// after five minutes without one.
func TestLastScrape(t *testing.T) {
	others := func(last ...float64) series.Series { return of("pilot_xds", "b", 0, append(same(10, 100), last...)...) }
	for name, c := range map[string]struct {
		other       series.Series
		ended       int
		connections int
	}{
		"one missed":           {others(100), 0, 200},
		"its connections went": {others(190), 1, 190},
		"five minutes":         {others(same(5, 100)...), 1, 100},
	} {
		h := told(t, halfHour, "", of("pilot_xds", "a", 0, same(10, 100)...), c.other)
		ended := 0
		if h.Ended != nil {
			ended = h.Ended.Pods
		}
		if ended != c.ended || h.Skew.Now.Connections != c.connections || (len(h.Gaps) > 2) != (c.ended == 0) {
			t.Errorf("%s: %d ended, %+v, %+v", name, ended, h.Skew.Now, h.Gaps)
		}
	}
}

// TestRawSamples has pods that were scraped at moments of their own, as a query for pilot_xds[1h]
// has them: none of them ended.
func TestRawSamples(t *testing.T) {
	var list []series.Series
	for i := range 4 {
		s := of("pilot_xds", fmt.Sprint("istiod-", i), 0, same(20, 100)...)
		for k := range s.Points {
			s.Points[k].Time += int64(i) * 7_000
		}
		list = append(list, s)
	}
	if h := told(t, halfHour, "", list...); h.Ended != nil || h.Outage != nil || h.Skew.Now.Connections != 400 || h.Quarters[1].Connections.Forced != 0 || len(h.Gaps) != 2 {
		t.Errorf("%+v, %+v, %+v, %+v", h.Ended, h.Outage, h.Skew.Now, h.Gaps)
	}
}

// TestOutage: for ten minutes no pod has values. If others have the connections then there was no
// istiod, and if the same have them it was Prometheus that was missing.
func TestOutage(t *testing.T) {
	before, after := same(20, 300), func(pod string) series.Series { return of("pilot_xds", pod, 30, same(20, 290)...) }
	h := told(t, halfHour, "", of("pilot_xds", "a", 0, before...), of("pilot_xds", "b", 0, before...), after("c"), after("d"))
	if o := h.Outage; o == nil || o.From.Format("15:04") != "10:19" || o.To.Format("15:04") != "10:30" {
		t.Errorf("%+v", o)
	}
	h = told(t, halfHour, "", of("pilot_xds", "a", 0, before...), of("pilot_xds", "b", 0, before...), after("a"), after("c"))
	if h.Outage != nil {
		t.Errorf("%+v, and a goes on", h.Outage)
	}
}

// TestShortSeries: so it is with series of less than five minutes.
func TestShortSeries(t *testing.T) {
	if h := told(t, halfHour, "", of("pilot_xds", "a", 0, 100, 100), of("pilot_xds", "b", 0, 100, 100, 100)); h.Ended != nil || h.Skew.Now.Connections != 200 {
		t.Errorf("%+v, %+v", h.Ended, h.Skew.Now)
	}
}

// TestRevisions: proxies choose their istiod, so two have different numbers of connections,
// each evenly on its pods.
func TestRevisions(t *testing.T) {
	h := told(t, halfHour, "connections", of("", "istiod-7f688d4d8-aaaaa", 0, 500), of("", "istiod-7f688d4d8-bbbbb", 0, 500),
		of("", "istiod-canary-5c9b7d6f4-aaaaa", 0, 20), of("", "istiod-canary-5c9b7d6f4-bbbbb", 0, 20))
	if q := h.Quarters[0].Connections; h.Skew.Worst.Uneven || q.Pods != 4 || q.Number != 1040 {
		t.Errorf("%+v, %+v", h.Skew.Worst, q)
	}
}

// TestZones: of two exports of the same time one has no zone, and was made at UTC+1.
func TestZones(t *testing.T) {
	utc, local := of("", "a", 0, same(30, 1e9)...), of("", "a", 60, same(30, 300)...)
	h, err := history.Of([]history.Source{
		{Name: "memory.json", What: history.Memory, File: &series.File{Series: []series.Series{utc}}},
		{Name: "xds.csv", What: history.Connections, File: &series.File{Series: []series.Series{local}, Zone: time.UTC}}}, halfHour)
	if err != nil || len(h.Assumed) != 1 || !strings.Contains(h.Assumed[0], "xds.csv are in time zone UTC") ||
		!strings.Contains(h.Assumed[0],
			"the other files begin 1 h earlier") {
		t.Errorf("%v, %q", err, h.Assumed)
	}
}

// TestUnmeasured: what no series tells is not 0.
func TestUnmeasured(t *testing.T) {
	h := told(t, halfHour, "", of("container_memory_working_set_bytes", "a", 0, 5e8), of("container_memory_working_set_bytes", "a", 20, 6e8))
	if q := h.Quarters; q[0].Connections != nil || q[0].Throttled != nil || *q[0].Memory != 5e8 || *q[1].Memory != 6e8 {
		t.Errorf("%+v", q)
	}
}

// TestLegends has series as the panels of Istio's dashboard of its control plane, and others, call
// them: those of no pod are not taken for pods.
func TestLegends(t *testing.T) {
	const a, b = "istiod-7f688d4d8-aaaaa", "istiod-7f688d4d8-bbbbb"
	for _, c := range []struct{ what, legends, used, why string }{
		{history.Memory, "Container (" + a + ")|Container (" + b + ")|Stack (" + a + ")|Heap (In Use) (" + a + ")", "2",
			"several time series for each pod (Container (), Stack (), Heap (In Use) ())"},
		{history.Memory, "Stack (" + a + ")|Heap (In Use) (" + a + ")", "", "several time series for each pod"},
		{history.Connections, "Connections (client reported)|Connections (server reported)", "", "Add by (pod)"},
		{history.Connections, a + "|" + b + "|Total", "2", "Add by (pod)"},
		{history.Connections, a + "|" + b + "|" + b, "1", "the same name"},
		{history.Throttled, "discovery|istio-proxy", "1", `"istio-proxy" does not contain a pod name`},
		{history.Connections, "10.0.0.1:15014|istiod.one", "2", ""},
	} {
		var list []series.Series
		for legend := range strings.SplitSeq(c.legends, "|") {
			s := of("", "", 0, 3e8)
			if c.what != history.Memory {
				s.Points[0].Value = 1
			}
			s.Legend, s.Labels = legend, nil
			list = append(list, s)
		}
		h, _ := history.Of([]history.Source{{Name: "file", What: c.what, File: &series.File{Series: list}}}, halfHour)
		used, why := "", ""
		for _, taken := range h.Taken {
			if why += taken.Why; taken.Why == "" {
				used = fmt.Sprint(taken.Count)
			}
		}
		if used != c.used || !strings.Contains(why, c.why) || (why == "") != (c.why == "") {
			t.Errorf("%s: %s used, %q; want %s, %q", c.legends, used, why, c.used, c.why)
		}
	}
}

func TestUnusable(t *testing.T) {
	for want, s := range map[string]series.Series{
		"no metric name":          of("", "a", 0, 1),
		"does not use":            of("up", "a", 0, 1),
		"no pod label":            {Name: "pilot_xds", Points: of("", "", 0, 1).Points},
		"includes all of the pod": {Name: "container_memory_rss", Labels: map[string]string{"pod": "a"}, Points: of("", "", 0, 1).Points},
		"exceed 1 PB":             of("process_resident_memory_bytes", "a", 0, 1e300),
		"whole numbers":           of("pilot_xds", "a", 0, 1.5),
		"is discovery": {Name: "container_memory_rss",
			Labels: map[string]string{"pod": "a", "container": "POD"}, Points: of("", "", 0, 1).Points},
	} {
		h, err := history.Of([]history.Source{{Name: "file", File: &series.File{Series: []series.Series{s}}}}, halfHour)
		if err == nil || len(h.Taken) != 1 || !strings.Contains(h.Taken[0].Why, want) {
			t.Errorf("%v, %+v, want %q", err, h.Taken, want)
		}
	}
	if h, err := history.Of([]history.Source{{What: history.CPU, File: &series.File{Series: []series.Series{of("", "a",
		0, 25920, 25938)}}}}, halfHour); err == nil || !strings.Contains(h.Taken[0].Why, "use rate()") {
		t.Errorf("%v, %+v", err, h.Taken)
	}
	if _, err := history.Of([]history.Source{{File: &series.File{Series: []series.Series{of("pilot_xds", "a", 0, 1),
		of("pilot_xds", "a", 1<<20, 1)}}}}, halfHour); err == nil || !strings.Contains(err.Error(), "more than a year") {
		t.Error(err)
	}
}

// FuzzOf reads what anybody may export, as anything.
func FuzzOf(f *testing.F) {
	f.Add([]byte("Time,istiod-7f688d4d8-aaaaa,Total\n1700000000000,1,2\n1700000060000,,5"), uint8(0))
	f.Add([]byte(`[{"metric":{"__name__":"pilot_xds","pod":"a"},"values":[[1700000000,"1"],[1700000060,"1e300"]]},{"metric":{"__name__":"container_cpu_cfs_periods_total","container":"discovery","pod":"a"},"values":[[1700000000,"1"],[1700000060,"0"]]}]`), uint8(1))
	f.Add([]byte("Time,a\n1700000000,9e9\n1800000000,1"), uint8(2))
	f.Fuzz(func(_ *testing.T, text []byte, what uint8) {
		file, err := series.Read(text, time.UTC)
		if err != nil {
			return
		}
		sources := []history.Source{{Name: "file", What: append(history.Names, "")[int(what)%(len(history.Names)+1)], File: file}}
		_, _ = history.Of(sources, halfHour)
		_, _, _ = history.Samples(sources)
	})
}
