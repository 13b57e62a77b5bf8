package plugin_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/dev/apistub"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

const (
	replayedDays = 21
	beforeReplay = -40
	internet     = "192.0.2.10:443"
	database     = "10.96.7.7:5432"
)

// replayedWorkload sends passthrough traffic on some days of a replay.
type replayedWorkload struct {
	name     string
	from, to int // the days on which it exists and is scraped
	// The days on which it calls the internet and gets a response, is blocked on purpose, and is refused by the omitted database.
	online, blocked, refused func(day int) bool
}

func never(int) bool { return false }

func between(first, last int) func(int) bool {
	return func(day int) bool { return first <= day && day <= last }
}

func every(period, phase int) func(int) bool {
	return func(day int) bool { return (day-phase)%period == 0 }
}

// replay is three weeks of a mesh whose Sidecars omit a database.
type replay struct {
	workloads      []replayedWorkload
	outage, repair int
	sidecars       string // the file
	clusters       map[string]string
	// oneWay has the addresses from which a workload gets no bytes back although nothing is wrong, on the noisy days.
	oneWay map[string][]string
	noisy  func(day int) bool
	// rolledBack has the days on which a workload sends HTTP requests to the omitted data/ledger. Its pod outlives them.
	rolledBack map[string]func(day int) bool
	// blackHole has the days on which every workload sends traffic without a host to the black hole.
	blackHole func(day int) bool
}

func newReplay(t *testing.T, seed uint64) *replay {
	random := rand.New(rand.NewPCG(seed, 87))
	day := func() int { return 1 + random.IntN(replayedDays-4) }
	r := &replay{outage: 2 + random.IntN(8), clusters: map[string]string{}}
	r.repair = r.outage + 7
	always, outage := between(beforeReplay, replayedDays), between(r.outage, r.repair)
	first, added, renamed, scraped := day(), day(), day(), day()
	r.workloads = []replayedWorkload{
		{"shop/web", beforeReplay, replayedDays, never, never, outage},
		{"shop/mailer", beforeReplay, replayedDays, always, never, outage},
		{"shop/launch", r.outage, replayedDays, never, never, outage},
		{"shop/search", beforeReplay, replayedDays, between(first, replayedDays), never, never},
		{"shop/report", beforeReplay, replayedDays, every(7, day()), never, never},
		{"shop/archive", beforeReplay, replayedDays, every(30, day()), never, never},
		{"shop/beacon", beforeReplay, replayedDays, never, every(7, day()), never},
		{"shop/fresh", added, replayedDays, always, never, never},
		{"shop/sync", beforeReplay, renamed - 1, always, never, never},
		{"shop/mirror", renamed, replayedDays, always, never, never},
		{"tools/agent", scraped, replayedDays, always, never, never},
		{"tools/probe", scraped, replayedDays, never, always, never},
	}
	ownNamespace := "egress: [{hosts: [./*]}]"
	// The entries are those that suggest writes for the failures that precede a Sidecar.
	sidecar := func(namespace, client string) string {
		annotation := "annotations: {mesh-audit/ignore: 'MA3008 " + namespace + "/" + client + " to unknown: blocked on purpose'}, "
		return strings.Replace(meshtest.Object("Sidecar", namespace+"/default", ownNamespace), "metadata: {", "metadata: {"+annotation, 1)
	}
	r.sidecars = savedAs(t, "sidecars.yaml", []byte(sidecar("shop", "beacon")+sidecar("tools", "probe")))
	return r
}

var assumedAnnotation = regexp.MustCompile(`(?m)^ *mesh-audit/assumed: .*\n`)

func (r *replay) cluster(t *testing.T, today int) string {
	text := meshtest.Namespaces("shop", "tools", "data") + meshtest.MeshConfig("accessLogFile: /dev/stdout") +
		meshtest.Object("Service", "shop/cart", "ports: [{name: http, port: 80}]") +
		meshtest.Object("Service", "data/db", "clusterIP: 10.96.7.7, ports: [{name: tcp, port: 5432}]") +
		meshtest.Object("Service", "data/cache", "clusterIP: 10.96.7.8, ports: [{name: tcp, port: 6379}, {name: tcp-health, port: 9121}]") +
		meshtest.Object("Service", "data/ledger", "clusterIP: 10.96.7.9, ports: [{name: http, port: 80}]")
	for _, w := range r.workloads {
		if (w.from <= today || strings.HasPrefix(w.name, "tools/")) && today <= w.to {
			text += meshtest.Workload{Name: w.name}.String()
		}
	}
	if r.clusters[text] == "" {
		r.clusters[text] = assumedAnnotation.ReplaceAllString(string(stdoutOf(t, "complete", "-f", savedAs(t, "mesh.yaml", []byte(text)))), "")
	}
	sidecars, err := os.ReadFile(r.sidecars)
	if err != nil {
		t.Fatal(err)
	}
	return r.clusters[text] + string(sidecars)
}

// metrics returns what --save-traffic would write. A series lasts as long as its pod, and on the oldest day every counter looks new.
func (r *replay) metrics(today, retention int) []byte {
	file := &savedtraffic.File{}
	for _, w := range r.workloads {
		namespace, name, _ := strings.Cut(w.name, "/")
		oldest := max(w.from, today-retention+1)
		add := func(list *[]savedtraffic.Series, labels map[string]string, on func(int) bool) {
			series := savedtraffic.Series{}
			series.Metric, _ = json.Marshal(labels)
			for day := oldest; day <= min(today, w.to); day++ {
				if date := time.Now().Add(time.Duration(day-today) * timeline.Day); on(day) {
					series.Days = series.Days.Union(timeline.Days(date, date))
				}
			}
			if !series.Days.IsZero() {
				*list = append(*list, series)
			}
		}
		call := func(host, service string, activity savedtraffic.Activity, on func(int) bool) {
			protocol := "http"
			if host == "unknown" {
				protocol = "tcp"
			}
			add(&file.Data.Result, map[string]string{
				"reporter": "source", "source_workload_namespace": namespace, "source_workload": name, "request_protocol": protocol,
				"destination_service": host, "destination_service_name": service, savedtraffic.ActivityLabel: string(activity),
			}, on)
		}
		ever := func(on func(int) bool) func(int) bool {
			return func(day int) (happened bool) {
				for earlier := w.from; earlier <= day; earlier++ {
					happened = happened || on(earlier)
				}
				return happened
			}
		}
		grows := func(on func(int) bool) func(int) bool {
			return func(day int) bool { return on(day) || day == oldest && ever(on)(day) }
		}
		sends := func(day int) bool { return len(r.addressesOf(w, day)) > 0 }
		add(&file.Proxies, map[string]string{"namespace": namespace, "pod": name + "-*-*"}, between(w.from, w.to))
		if namespace == "shop" {
			call(meshtest.ServiceHost("shop/cart"), "cart", "", between(w.from, w.to))
		}
		call("unknown", "PassthroughCluster", "", ever(sends))
		call("unknown", "PassthroughCluster", savedtraffic.Measured, ever(sends))
		call("unknown", "PassthroughCluster", savedtraffic.Sent, grows(sends))
		call("unknown", "PassthroughCluster", savedtraffic.Answered, grows(w.online))
		if r.blackHole != nil {
			call("unknown", "BlackHoleCluster", "", ever(r.blackHole))
			call("unknown", "BlackHoleCluster", savedtraffic.Sent, grows(r.blackHole))
		}
		if on := r.rolledBack[w.name]; on != nil {
			call("ledger.data", "PassthroughCluster", "", ever(on))
			call("ledger.data", "PassthroughCluster", savedtraffic.Measured, ever(on))
			call("ledger.data", "PassthroughCluster", savedtraffic.Sent, grows(on))
		}
	}
	return file.Bytes()
}

// addressesOf returns the bytes that a workload gets back from each address that it connects to on a day.
func (r *replay) addressesOf(w replayedWorkload, day int) map[string]int {
	addresses := map[string]int{}
	if w.online(day) {
		addresses[internet] = 19
	}
	if w.blocked(day) {
		addresses[internet] = 0
	}
	if w.refused(day) {
		addresses[database] = 0
	}
	for _, address := range r.oneWay[w.name] {
		if r.noisy(day) {
			addresses[address] = 0
		}
	}
	return addresses
}

// logs serves the access logs of the last two days.
func (r *replay) logs(today int) func(http.ResponseWriter, *http.Request, int) bool {
	return func(out http.ResponseWriter, request *http.Request, _ int) bool {
		if !strings.HasSuffix(request.URL.Path, "/log") {
			return false
		}
		for _, w := range r.workloads {
			if !strings.Contains(request.URL.Path, strings.Replace(w.name, "/", "/pods/", 1)+"-") {
				continue
			}
			fmt.Fprintln(out, time.Now().Add(-26*time.Hour).UTC().Format(time.RFC3339), "Envoy proxy is ready")
			for day := max(today-1, w.from); day <= today; day++ {
				at := time.Now().Add(time.Duration(day-today)*timeline.Day - time.Hour).UTC().Format(time.RFC3339)
				for address, bytesBack := range r.addressesOf(w, day) {
					fmt.Fprintf(out, `%s [%[1]s] "- - -" 0 - - - "-" 27 %[3]d 18 - "-" "-" "-" "-" "%[2]s" PassthroughCluster `+
						"10.244.0.4:41792 %[2]s 10.244.0.4:41778 - -\n", at, address, bytesBack)
				}
			}
		}
		return true
	}
}

func (r *replay) report(t *testing.T, today, retention int, flags ...string) (int, *suggest.Report) {
	args := append([]string{"suggest", "--check", "-o", "json", "--traffic", savedAs(t, "t.json", r.metrics(today, retention))}, flags...)
	status, stdout, stderr, _ := onClusterOf(t, r.cluster(t, today), r.logs(today), args...)
	var report suggest.Report
	if err := json.Unmarshal([]byte(stdout), &report); err != nil {
		t.Fatal(err, stderr)
	}
	return status, &report
}

// check returns the exit code and the clients that the check reports.
func (r *replay) check(t *testing.T, today, retention int, flags ...string) (int, []string) {
	status, report := r.report(t, today, retention, flags...)
	clients := map[string]bool{}
	for _, m := range report.Missing {
		clients[m.Namespace+" "+m.Client] = true
	}
	for _, u := range report.Signs.Unnamed {
		clients[u.Namespace+" "+u.Client] = true
	}
	return status, slices.Sorted(maps.Keys(clients))
}

func TestDailyCheckOverThreeWeeks(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	for seed := range meshtest.Seeds(1, 4) {
		for i, retention := range []int{10, 15, 35} {
			r := newReplay(t, 3*seed+uint64(i))
			for today := range replayedDays {
				expect := func(status int, clients []string, flags ...string) {
					if today < r.outage || today > r.repair {
						status = 0
						clients = nil
					}
					if got, reported := r.check(t, today, retention, flags...); got != status || !slices.Equal(reported, clients) {
						t.Errorf("seed %d, retention %d, outage on day %d: day %d %q: got %d for %q, want %d for %q",
							seed, retention, r.outage, today, flags, got, reported, status, clients)
					}
				}
				if today != r.repair {
					expect(3, []string{"shop shop/launch", "shop shop/web"})
					expect(1, []string{"shop shop/launch", "shop shop/mailer", "shop shop/web"}, "--proxy-logs")
					continue
				}
				status, _, stderr, _ := onClusterOf(t, r.cluster(t, today), r.logs(today), "suggest", "--proxy-logs", "--add-only",
					"--update", r.sidecars, "--traffic", savedAs(t, "t.json", r.metrics(today, retention)))
				if status != 0 {
					t.Fatal(stderr)
				}
			}
		}
	}
}

func TestCheckWithoutUsableLogs(t *testing.T) {
	r := newReplay(t, 0)
	metrics := savedAs(t, "t.json", r.metrics(r.outage, 15))
	line := time.Now().UTC().Format(time.RFC3339) +
		` {"upstream_cluster":"PassthroughCluster","authority":"example.com","path":"/secret"}` + "\n"
	for want, respond := range map[string]func(http.ResponseWriter){
		"is forbidden": func(w http.ResponseWriter) {
			apistub.Refuse(w, http.StatusForbidden, metav1.StatusReasonForbidden, "secret")
		},
		"could not be read": func(w http.ResponseWriter) {
			apistub.Refuse(w, http.StatusBadRequest, metav1.StatusReasonBadRequest, "secret")
		},
		"cover less than a day": func(w http.ResponseWriter) {
			fmt.Fprint(w, strings.Replace(line, `"path"`, `"response_code":200,"path"`, 1))
		},
		"do not show their destination": func(w http.ResponseWriter) { fmt.Fprint(w, strings.Replace(line, "authority", "agent", 1)) },
		"might be off":                  func(w http.ResponseWriter) { fmt.Fprintln(w, "Envoy proxy is ready") },
		"too large":                     func(w http.ResponseWriter) { fmt.Fprint(w, line, strings.Repeat(" ", 16<<20)) },
	} {
		logs := func(w http.ResponseWriter, request *http.Request, _ int) bool {
			isLog := strings.HasSuffix(request.URL.Path, "/log")
			if isLog {
				respond(w)
			}
			return isLog
		}
		status, stdout, stderr, _ := onClusterOf(t, r.cluster(t, r.outage), logs, "suggest", "--check", "--proxy-logs", "--traffic", metrics)
		if status != 3 || !strings.Contains(strings.Join(strings.Fields(stdout), " "), want) || strings.Contains(stdout+stderr, "secret") {
			t.Errorf("want the exit code 3 of the metrics, and %q: got %d\n%s%s", want, status, stdout, stderr)
		}
	}
}
