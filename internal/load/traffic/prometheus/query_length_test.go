package prometheus_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/prometheus"
)

// behindNginx accepts only GET, as a read-only role does, and has the default limit of nginx.
func behindNginx(t *testing.T, next http.Handler) string {
	const longestPath = 500 // of a pod proxy, whose namespace and pod name have up to 63 and 253 characters
	return serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method != http.MethodGet:
			w.WriteHeader(http.StatusMethodNotAllowed)
		case longestPath+len(r.RequestURI) > 8192:
			w.WriteHeader(http.StatusRequestURITooLong)
		default:
			next.ServeHTTP(w, r)
		}
	}))
}

func readWithActivity(t *testing.T, s *store, selector string) (*prometheus.Traffic, error) {
	s.intercept = func(w http.ResponseWriter, r *http.Request, age time.Duration) bool {
		isEmpty := age >= day || strings.Contains(r.FormValue("query"), "istio_build")
		if isEmpty {
			fmt.Fprint(w, `{"status":"success","data":{"resultType":"vector","result":[]}}`)
		}
		return isEmpty
	}
	o := optionsFor(t, behindNginx(t, s))
	var err error
	o.Selector, err = prometheus.ParseSelector(selector)
	if err != nil {
		t.Fatal(err)
	}
	client, err := prometheus.Connect(t.Context(), o, prometheus.TrafficMetrics)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	return client.Traffic(t.Context(), prometheus.TrafficOptions{Activity: true, Progress: func(int, int) {}})
}

func TestQueriesFitInARequestLine(t *testing.T) {
	var names []string
	samples := map[string][]time.Time{}
	for i := range 300 {
		names = append(names, fmt.Sprint("payment-reconciliation-worker-of-tenant-", i))
		samples[names[i]] = []time.Time{time.Now().Add(-time.Minute)}
	}
	for name, c := range map[string]struct {
		selector        string
		maxSeries, want int
	}{
		"default":       {want: 300},
		"long selector": {selector: "cluster=" + strings.Repeat("x", 800), want: 300},
		"long list":     {selector: "source_workload=~" + strings.Join(names[:30], "|"), want: 30},
		"split series":  {maxSeries: 200, want: 300},
	} {
		read, err := readWithActivity(t, &store{samples: samples, maxSeries: c.maxSeries}, c.selector)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got := len(read.File.Data.Result); got != c.want {
			t.Errorf("%s: got %d clients, want %d", name, got, c.want)
		}
	}
	_, err := readWithActivity(t, &store{samples: samples}, "cluster="+strings.Repeat("x", 8000))
	if !strings.Contains(fmt.Sprint(err), "Shorten --prometheus-selector") {
		t.Errorf("a selector that cannot fit: %v", err)
	}
}
