package plugin_test

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

const (
	cacheHealth = "10.96.7.8:9121"
	cacheData   = "10.96.7.8:6379"
	syslog      = "192.0.2.20:514"
)

// newOneWayReplay has one client, which began to get no bytes back from some addresses on day 1.
func newOneWayReplay(t *testing.T, addresses ...string) *replay {
	r := &replay{
		clusters: map[string]string{}, sidecars: savedAs(t, "sidecars.yaml", nil),
		noisy: between(1, replayedDays), oneWay: map[string][]string{"shop/web": addresses},
		workloads: []replayedWorkload{{"shop/web", beforeReplay, replayedDays, never, never, never}},
	}
	r.paste(t, "")
	return r
}

// logOf serves a log that begins some time ago. Each line is "CLUSTER ADDRESS".
func logOf(period time.Duration, lines ...string) func(http.ResponseWriter, *http.Request, int) bool {
	return func(out http.ResponseWriter, request *http.Request, _ int) bool {
		if !strings.HasSuffix(request.URL.Path, "/log") {
			return false
		}
		for _, age := range []time.Duration{period, time.Minute} {
			for _, line := range lines {
				cluster, address, _ := strings.Cut(line, " ")
				fmt.Fprintf(out, `%s [%[1]s] "- - -" 0 - - - "-" 27 0 18 - "-" "-" "-" "-" "-" %s - %s 10.244.0.4:41778 - -`+"\n",
					time.Now().Add(-age).UTC().Format(time.RFC3339), cluster, address)
			}
		}
		return true
	}
}

func TestLogLinesThatExplainTheBlackHole(t *testing.T) {
	const short, long = 4 * time.Minute, 40 * time.Hour
	const passed, blocked = "PassthroughCluster ", "BlackHoleCluster "
	r := newOneWayReplay(t, syslog)
	r.paste(t, `mesh-audit/ignore: "MA3008 shop/web to cache.data: probe"`)
	for _, c := range []struct {
		blackHole func(int) bool
		period    time.Duration
		lines     []string
		status    int
		text      string
	}{
		{between(2, 2), short, []string{passed + syslog}, 3, "INCOMPLETE"},
		{between(2, 2), short, []string{passed + cacheData}, 3, "INCOMPLETE"},
		{between(2, 2), long, []string{passed + syslog, passed + cacheData}, 3, "INCOMPLETE"},
		{between(2, 2), short, []string{passed + syslog, blocked + syslog, blocked + cacheData}, 3, "INCOMPLETE"},
		{between(2, 2), short, []string{passed + syslog, blocked + database}, 1, "MISSING HOSTS"},
		{between(2, 2), long, []string{passed + syslog, blocked + syslog, blocked + cacheData}, 0, "acknowledged"},
		{never, short, []string{passed + syslog}, 3, "less than a day"},
		{never, short, []string{passed + cacheData}, 3, "INCOMPLETE"},
		{never, short, []string{passed + database}, 1, "MISSING HOSTS"},
		{never, long, []string{passed + syslog}, 0, "OK:"},
	} {
		r.blackHole = c.blackHole
		status, stdout, stderr, _ := onClusterOf(t, r.cluster(t, 2), logOf(c.period, c.lines...),
			"suggest", "--check", "--proxy-logs", "--traffic", savedAs(t, "t.json", r.metrics(2, 15)))
		if status != c.status || !strings.Contains(stdout, c.text) {
			t.Errorf("%s of %q: got %d, want %d and %q:\n%s%s", c.period, c.lines, status, c.status, c.text, stdout, stderr)
		}
	}
}

func TestAcknowledgedPorts(t *testing.T) {
	const cache = "cache.data.svc.cluster.local"
	r := newOneWayReplay(t, cacheHealth)
	status, report := r.acknowledgeNoise(t, 2, map[string]bool{}, []string{"--proxy-logs"})
	if list := report.Signs.Acknowledged; status != 0 || len(list) != 1 || list[0].Destination != cache+":9121" {
		t.Errorf("got %d and %+v, want the acknowledged port", status, list)
	}
	r.oneWay["shop/web"] = []string{cacheHealth, cacheData}
	if status, _ := r.report(t, 2, 15, "--proxy-logs"); status != 1 {
		t.Errorf("got %d for an outage on another port", status)
	}
	r.paste(t, "")
	status, report = r.acknowledgeNoise(t, 2, map[string]bool{}, []string{"--proxy-logs"})
	if status != 0 || len(report.Signs.Acknowledged) != 2 {
		t.Errorf("got %d and %+v, want one line for both ports", status, report.Signs.Acknowledged)
	}
}

func TestGeneratedEntryCoversOnlyTheLoggedPort(t *testing.T) {
	r := newOneWayReplay(t, syslog)
	write(t, r.sidecars, "")
	file := savedAs(t, "generated.yaml", nil)
	for _, c := range []struct{ address, want string }{
		{syslog, "shop/web to unknown:514"},
		{syslog, "shop/web to unknown:514"},
		{"192.0.2.20:8125", ""}, // the first failure has ended, and the entry would hide this one in the metrics
	} {
		r.oneWay["shop/web"] = []string{c.address}
		status, _, stderr, _ := onClusterOf(t, r.cluster(t, 5), r.logs(5),
			"suggest", "--proxy-logs", "--force", "--update", file, "--traffic", savedAs(t, "t.json", r.metrics(5, 15)))
		text, _ := os.ReadFile(file)
		_, entry, _ := strings.Cut(string(text), "MA3008 ")
		if got, _, _ := strings.Cut(entry, ": "); status != 0 || got != c.want {
			t.Errorf("%s: got %d and %q, want %q:\n%s%s", c.address, status, got, c.want, stderr, text)
		}
	}
}

func TestAcknowledgedAddresses(t *testing.T) {
	r := newOneWayReplay(t, cacheData)
	for destination, want := range map[string]int{"10.96.7.8": 0, cacheData: 0, cacheHealth: 1, "10.96.7.7": 1} {
		r.paste(t, `mesh-audit/ignore: "MA3008 shop/web to `+destination+`: probe"`)
		if status, _ := r.report(t, 2, 15, "--proxy-logs"); status != want {
			t.Errorf("%s: got %d, want %d", destination, status, want)
		}
	}
}

func TestRepairWorksInAnotherDirectory(t *testing.T) {
	r := newOneWayReplay(t, database)
	for _, flag := range []string{"--proxy-logs=false", "--proxy-logs"} {
		t.Chdir(t.TempDir())
		write(t, "t.json", string(r.metrics(2, 15)))
		_, report, _, _ := onClusterOf(t, r.cluster(t, 2), r.logs(2), "suggest", "--check", "--traffic", "t.json", flag)
		t.Chdir(t.TempDir())
		write(t, "shop.yaml", meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]"))
		runPrinted(t, report)
		if got, _ := os.ReadFile("shop.yaml"); !strings.Contains(string(got), "data/db.data") {
			t.Errorf("after the commands of\n%s\nthe file is\n%s", report, got)
		}
	}
}
