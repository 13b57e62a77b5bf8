package groundtruth

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// damage changes a world before its metrics are stored. It adds to the random gaps of the monitoring.
type damage func(*world, dice)

func dropping(metrics ...string) damage {
	return func(w *world, _ dice) {
		w.dropped = metrics
		w.gaps = append(w.gaps, "Prometheus drops "+strings.Join(metrics, ", "))
		if slices.Contains(metrics, requests) {
			w.httpSeries = 0
		}
		if slices.Contains(metrics, connections) && slices.Contains(metrics, sentBytes) {
			w.tcpSeries = 0
		}
	}
}

var damages = []struct {
	name string
	damage
}{
	{"requests", dropping(requests)},
	{"messages", dropping(messages)},
	{"connections", func(w *world, d dice) {
		w.callInternet()
		dropping(connections)(w, d)
	}},
	{"bytes", dropping(sentBytes, receivedBytes)},
	{"all but received bytes", func(w *world, d dice) {
		w.callInternet()
		dropping(connections, sentBytes)(w, d)
	}},
	{"istio_build", func(w *world, d dice) {
		// Without this metric, an unscraped proxy looks like an idle one. docs/reference/limits.md states that assumption.
		for other := range w.unscraped {
			w.unscraped[other] = w.unscraped[other] && other.isCronJob
		}
		dropping(proxyInfo)(w, d)
	}},
	{"client side", func(w *world, _ dice) {
		w.clientSeries = 0
		w.gaps = append(w.gaps, "Prometheus drops client-side series")
	}},
	{"server side", func(w *world, _ dice) {
		w.serverSeries = 0
		w.gaps = append(w.gaps, "Prometheus drops server-side series")
	}},
}

// callInternet adds TCP passthrough traffic, which the activity query selects.
func (w *world) callInternet() {
	for _, p := range w.workingPairs() {
		if p.client.proxy == sidecar && !p.client.isCronJob && p.to.kind == internetHost && !p.to.isHTTP {
			w.calls = append(w.calls, call{p, 1, 0})
			return
		}
	}
}

func TestDamagedData(t *testing.T) {
	var edits tally
	for i, c := range damages {
		t.Run(c.name, func(t *testing.T) {
			forEachWorld(t, uint64(1000*(i+1)), meshtest.Seeds(1, 6), c.damage, func(t *testing.T, w *world, d dice, prometheus string) {
				if len(w.stored) == 0 {
					t.Skip("no series is left")
				}
				saved := filepath.Join(t.TempDir(), "traffic.json")
				sources := []string{prometheus}
				trySidecars(t, w, "namespace", prometheus)
				want := trySidecars(t, w, "workload", prometheus, "--save-traffic", saved)
				if _, err := os.Stat(saved); err == nil { // a refused run saves nothing
					sources = append(sources, "--traffic="+saved)
					if got := trySidecars(t, w, "workload", sources[1]); got != want {
						t.Errorf("saved traffic gives\n%s\nbut Prometheus gives\n%s", got, want)
					}
				}
				edits.tryEdits(t, w, d, meshtest.Seeds(4, editsPerMesh), sources...)
			})
		})
	}
	edits.check(t)
}

// hideLastCalls blocks unknown hosts, and adds a job that is scraped on every run, but only during its first call.
func hideLastCalls(w *world, d dice) {
	job := &workload{namespace: "shop", name: "settle", proxy: sidecar, isCronJob: true}
	w.workloads = append(w.workloads, job)
	w.base.registryOnly = true
	w.calls = filter(w.calls, func(c call) bool { return w.base.deliver(c.pair).works })
	w.lastCalls = map[pair]bool{}
	for i, p := range filter(w.workingPairs(), func(p pair) bool { return p.client == job }) {
		if i == 0 || d.chance(40) {
			w.calls = append(w.calls, call{p, 1, 0})
			w.lastCalls[p] = i > 0
		}
	}
}

func TestSuggestKeepsTheLastCallsOfJobs(t *testing.T) {
	testSuggest(t, meshtest.Seeds(4, 30), hideLastCalls)
}
