package prometheus_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/mesh-audit/mesh-audit/internal/dev/apistub"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/prometheus"
)

func replicatedService(name string) string {
	objects := service(name, "selector: {a: b}, ports: [{port: 9090}]")
	for _, pod := range []string{"p0", "p1"} {
		objects += "\n---\n" + strings.Replace(shard(0, ""), "p0", pod, 1)
	}
	return objects
}

// usedDaysAgo returns a store with one sample for each of those days. The workload is named after the day.
func usedDaysAgo(days ...int) *store {
	s := &store{samples: map[string][]time.Time{}}
	for _, age := range days {
		s.samples[fmt.Sprint("w", age)] = []time.Time{time.Now().Add(-time.Duration(age)*day - time.Hour)}
	}
	return s
}

func TestReplicasFillEachOthersGaps(t *testing.T) {
	replicas := []*store{usedDaysAgo(0, 1, 2), usedDaysAgo(10, 11, 12, 13, 20, 30)}
	for _, mayProxyPods := range []bool{true, false} {
		var mu sync.Mutex
		random := rand.New(rand.NewPCG(1, 0))
		server, config := apistub.New(t, replicatedService("prometheus"))
		server.Fail = func(w http.ResponseWriter, r *http.Request, _ int) bool {
			_, pod, isPod := strings.Cut(r.URL.Path, "/pods/http:p")
			switch {
			case isPod && mayProxyPods:
				replicas[pod[0]-'0'].ServeHTTP(w, r)
			case isPod:
				http.Error(w, `{"message":"refused"}`, http.StatusForbidden)
			case strings.Contains(r.URL.Path, "/proxy/"):
				mu.Lock()
				defer mu.Unlock()
				replicas[random.IntN(2)].ServeHTTP(w, r)
			default:
				return false
			}
			return true
		}
		var notes string
		o := optionsFor(t, "obs/prometheus")
		o.Cluster = func() (*rest.Config, error) { return config, nil }
		o.Notef = func(format string, args ...any) { notes += fmt.Sprintf(format, args...) }
		seen, err := readTraffic(t.Context(), o, false)
		if err != nil {
			t.Fatal(err)
		}
		for _, age := range []int{0, 1, 2, 10, 11, 12, 13, 20, 30} {
			if !slices.ContainsFunc(seen.Records(), func(r traffic.Record) bool { return r.Workloads[0] == fmt.Sprint("w", age) }) {
				t.Errorf("pods/proxy allowed: %t: the request of %d days ago is missing", mayProxyPods, age)
			}
		}
		if strings.Contains(notes, "random replica") == mayProxyPods {
			t.Errorf("pods/proxy allowed: %t, but the notes are %q", mayProxyPods, notes)
		}
	}
}

func TestRulesNameReplicasWithTheirOwnData(t *testing.T) {
	for name, want := range map[string][]string{"prometheus": {"http:p0:9090", "http:p1:9090"}, "thanos-query": nil} {
		server, config := apistub.New(t, replicatedService(name))
		server.Fail = func(w http.ResponseWriter, r *http.Request, _ int) bool {
			return strings.Contains(r.URL.Path, "/proxy/") && apistub.Refuse(w, http.StatusForbidden, "Forbidden", "refused")
		}
		o := optionsFor(t, "auto")
		o.Cluster = func() (*rest.Config, error) { return config, nil }
		rules, err := prometheus.RequiredRules(t.Context(), o)
		var got []string
		for _, rule := range rules["obs"] {
			if rule.Resources[0] == "pods/proxy" {
				got = rule.ResourceNames
			}
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %v, want %v", name, got, err, want)
		}
	}
}

func TestDownsampledHistory(t *testing.T) {
	const parameter = "max_source_resolution"
	for name, handler := range map[string]http.HandlerFunc{
		"Thanos": func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue(parameter) == "1h" {
				usedDaysAgo(0, 30).ServeHTTP(w, r)
			} else {
				usedDaysAgo(0).ServeHTTP(w, r)
			}
		},
		"a server that rejects unknown parameters": func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue(parameter) != "" {
				http.Error(w, `Unknown name "`+parameter+`"`, http.StatusBadRequest)
			} else {
				usedDaysAgo(0, 30).ServeHTTP(w, r)
			}
		},
	} {
		seen, err := readTraffic(t.Context(), optionsFor(t, serve(t, handler)), false)
		if err != nil || len(seen.Records()) != 2 {
			t.Errorf("%s: want the requests of both days, got error %v", name, err)
		}
	}
}
