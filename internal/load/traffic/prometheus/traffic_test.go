package prometheus_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/common/model"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/prometheus"
)

const day = 24 * time.Hour

// store evaluates the period and the workload matchers of a traffic query. The end-to-end tests use real servers.
type store struct {
	samples   map[string][]time.Time // by workload
	maxSeries int                    // 0 for no limit
	maxPeriod time.Duration          // likewise
	// intercept can respond to a query for a period that ended age ago. It then returns true.
	intercept func(w http.ResponseWriter, r *http.Request, age time.Duration) bool
}

func oneSample() map[string][]time.Time {
	return map[string][]time.Time{"web": {time.Now().Add(-time.Hour)}}
}

var (
	queryPeriod     = regexp.MustCompile(`\[(\w+)\]`)
	workloadMatcher = regexp.MustCompile(`source_workload([=!])~(".*?")`)
)

func (s *store) matching(query string, start, end time.Time) (workloads []string) {
	first := queryPeriod.Split(query, 2)[0] // every selector of a query has the same workload matchers
	matchers := workloadMatcher.FindAllStringSubmatch(first, -1)
	patterns := map[string]*regexp.Regexp{}
	for _, m := range matchers {
		pattern, _ := strconv.Unquote(m[2])
		patterns[m[2]] = regexp.MustCompile("^(?:" + pattern + ")$")
	}
	for workload, samples := range s.samples {
		excludes := func(m []string) bool { return patterns[m[2]].MatchString(workload) != (m[1] == "=") }
		inPeriod := func(at time.Time) bool { return at.After(start) && !at.After(end) }
		if slices.ContainsFunc(samples, inPeriod) && !slices.ContainsFunc(matchers, excludes) {
			workloads = append(workloads, workload)
		}
	}
	return workloads
}

func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	timeOf := func(parameter string) time.Time {
		seconds, _ := strconv.ParseInt(r.FormValue(parameter), 10, 64)
		return time.Unix(seconds, 0)
	}
	reply := func(data any) { _ = json.NewEncoder(w).Encode(map[string]any{"status": "success", "data": data}) }
	switch {
	case strings.HasSuffix(r.URL.Path, "/source_workload/values"):
		reply(s.matching(r.FormValue("match[]"), timeOf("start"), timeOf("end")))
		return
	case strings.HasSuffix(r.URL.Path, "/values"):
		reply([]string{})
		return
	}
	series := model.Vector{}
	if match := queryPeriod.FindStringSubmatch(r.FormValue("query")); match != nil {
		period, _ := model.ParseDuration(match[1])
		end := timeOf("time")
		if s.intercept != nil && s.intercept(w, r, time.Since(end)) {
			return
		}
		for _, workload := range s.matching(r.FormValue("query"), end.Add(-time.Duration(period)), end) {
			series = append(series, &model.Sample{Value: 1, Metric: model.Metric{
				"source_workload_namespace": "shop", "source_workload": model.LabelValue(workload), "destination_service": "cart.shop",
			}})
		}
		if s.maxSeries > 0 && len(series) > s.maxSeries || s.maxPeriod > 0 && time.Duration(period) > s.maxPeriod {
			http.Error(w, `{"status":"error","error":"query processing would load too many samples into memory"}`, http.StatusUnprocessableEntity)
			return
		}
	}
	reply(map[string]any{"resultType": "vector", "result": series})
}

func optionsFor(t *testing.T, target string) prometheus.Options {
	t.Helper()
	parsed, err := prometheus.ParseTarget(target)
	if err != nil {
		t.Fatal(err)
	}
	return prometheus.Options{Target: parsed, Timeout: time.Minute, Notef: t.Logf}
}

func serve(t *testing.T, handler http.Handler) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func readTraffic(ctx context.Context, o prometheus.Options, allowIncomplete bool) (*traffic.Seen, error) {
	client, err := prometheus.Connect(ctx, o, prometheus.TrafficMetrics)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	read, err := client.Traffic(ctx, prometheus.TrafficOptions{AllowIncomplete: allowIncomplete, Progress: func(int, int) {}})
	if err != nil {
		return nil, err
	}
	seen := &traffic.Seen{}
	return seen, seen.Read(bytes.NewReader(read.File.Bytes()))
}

func TestSplittingLosesNoSample(t *testing.T) {
	for seed, s := range []*store{{}, {maxSeries: 3}, {maxPeriod: 7 * time.Hour}, {maxSeries: 2, maxPeriod: 13 * time.Hour}} {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		s.samples = map[string][]time.Time{}
		for workload := range 12 {
			name := fmt.Sprint("job-", workload)
			for _, age := range random.Perm(prometheus.TrafficDays)[:1+3*workload] {
				withinDay := time.Duration(1+random.IntN(23*60)) * time.Minute
				s.samples[name] = append(s.samples[name], time.Now().Add(-time.Duration(age)*day-withinDay))
			}
		}
		seen, err := readTraffic(t.Context(), optionsFor(t, serve(t, s)), false)
		if err != nil || len(seen.Records()) != len(s.samples) {
			t.Fatalf("seed %d: %v, %+v", seed, err, seen)
		}
		for name, samples := range s.samples {
			got := seen.WindowsOf(func(r traffic.Record) bool { return r.Workloads[0] == name })[0].Length
			if got != time.Duration(len(samples))*day {
				t.Errorf("seed %d: %s has samples on %d days, but its period is %s", seed, name, len(samples), got)
			}
		}
	}
}

func TestAMissingDayIsReported(t *testing.T) {
	const empty = `"status":"success","data":{"resultType":"vector","result":[]}}`
	for want, response := range map[string]struct {
		status int
		body   string
	}{
		"partial response (store down)":        {200, `{"warnings":["store down"],` + empty},
		"partial response (some storage":       {200, `{"isPartial": true,` + empty},
		"503 Service Unavailable (5 attempts)": {503, ""},
		"too many samples":                     {422, `{"error":"too many samples"}`},
		"query timed out":                      {503, `{"error":"query timed out"}`},
		"the query failed (no)":                {200, `{"status":"error","error":"no"}`},
		"not a Prometheus query result":        {200, `<html>Sign in`},
		"Check the port":                       {200, `{"status":"success","data":{"resultType":"vector","result":[null]}}`},
	} {
		o := optionsFor(t, serve(t, &store{samples: oneSample(), intercept: func(w http.ResponseWriter, _ *http.Request, age time.Duration) bool {
			if age/day != 30 {
				return false
			}
			w.Header().Set("Retry-After", "0")
			http.Error(w, response.body, response.status)
			return true
		}}))
		if _, err := readTraffic(t.Context(), o, false); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		seen, err := readTraffic(t.Context(), o, true)
		if err != nil || len(seen.Partial()) != 1 || !strings.Contains(seen.Partial()[0].Text, "1 of 35 days") {
			t.Errorf("%s: want a warning if incomplete data is allowed, got %v, %+v", want, err, seen)
		}
	}
}

func TestRetryAfter(t *testing.T) {
	var rejectedAt atomic.Pointer[time.Time]
	s := &store{samples: oneSample(), intercept: func(w http.ResponseWriter, _ *http.Request, _ time.Duration) bool {
		if rejectedAt.CompareAndSwap(nil, new(time.Now())) {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
			return true
		}
		if waited := time.Since(*rejectedAt.Load()); waited < time.Second {
			t.Errorf("the client waited only %s", waited)
		}
		return false
	}}
	if _, err := readTraffic(t.Context(), optionsFor(t, serve(t, s)), false); err != nil {
		t.Error(err)
	}
}

func TestCancellationIsNeverAMissingDay(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := &store{samples: oneSample(), intercept: func(_ http.ResponseWriter, _ *http.Request, age time.Duration) bool {
		if age > 20*day {
			cancel()
		}
		return false
	}}
	if _, err := readTraffic(ctx, optionsFor(t, serve(t, s)), true); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
