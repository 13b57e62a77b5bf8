package plugin_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

func TestScopeReadsItsInputBeforePrometheus(t *testing.T) {
	server := fakePrometheus(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("unexpected query %s", r.FormValue("query")) })
	status, _, stderr := run(t, "scope", "-f", "mistyped.yaml", "--prometheus", server)
	if status == 0 || !strings.Contains(stderr, `"mistyped.yaml" does not exist`) {
		t.Errorf("exit code %d:\n%s", status, stderr)
	}
}

// Each failure uses up the timeout, so the number of failed queries bounds the time.
func TestScopeWaitsOnlyOnceForPrometheus(t *testing.T) {
	const memory = `[{"metric":{"namespace":"shop","pod":"cart-v1-5c4b8-bbbbb"},"value":[0,"75497472"]}]`
	measured := respondWith(http.StatusOK, strings.Replace(noSeries, "[]", memory, 1))
	hang := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	unavailable := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "60")
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	for name, c := range map[string]struct {
		fail      http.HandlerFunc
		hasMemory bool
		status    int
	}{
		"the traffic queries hang": {hang, true, 0},
		"all queries hang":         {hang, false, 3},
		"the server stops":         {unavailable, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			var failed atomic.Int32
			server := fakePrometheus(t, func(w http.ResponseWriter, r *http.Request) {
				if c.hasMemory && strings.Contains(r.FormValue("query"), "container_memory") {
					measured(w, r)
					return
				}
				failed.Add(1)
				c.fail(w, r)
			})
			status, stdout, stderr := run(t, "scope", "--demo", "--prometheus", server, "--timeout", "1s")
			hasReport := strings.Contains(stdout, "cannot read the traffic") && strings.Contains(stdout, "LARGEST RESOURCES")
			lacksOnlyUsage := hasReport && !strings.Contains(stdout, "UNUSED")
			if status != c.status || failed.Load() != 1 || !lacksOnlyUsage {
				t.Errorf("exit code %d after %d failed queries:\n%s%s", status, failed.Load(), stdout, stderr)
			}
		})
	}
}
