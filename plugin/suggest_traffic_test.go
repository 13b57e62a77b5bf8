package plugin_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// storeWith serves a call from the demo's web to a host, on the days from oldest to newest days ago.
func storeWith(t *testing.T, host string, oldest, newest int) string {
	return fakePrometheus(t, func(w http.ResponseWriter, r *http.Request) {
		seconds, _ := strconv.ParseInt(r.FormValue("time"), 10, 64)
		if age := int(time.Since(time.Unix(seconds, 0)) / timeline.Day); age > oldest || age < newest {
			fmt.Fprint(w, noSeries)
			return
		}
		fmt.Fprint(w, strings.Replace(noSeries, "[]", `[{"value":[0,"1"],"metric":{"source_workload_namespace":"shop",`+
			`"source_workload":"web-v1","request_protocol":"tcp","destination_service":"`+host+`.svc.cluster.local"}}]`, 1))
	})
}

func TestSavedTrafficGrowsRunByRun(t *testing.T) {
	mesh, saved := savedAs(t, "mesh.yaml", stdoutOf(t, "complete", "--demo")), filepath.Join(t.TempDir(), "traffic.json")
	args := []string{"-f", mesh, "-n", "shop", "--save-traffic", saved, "--prometheus"}
	status, _, stderr := run(t, slices.Concat([]string{"suggest"}, args, []string{storeWith(t, "redis.data", 9, 4)})...)
	if status != 2 || !strings.Contains(stderr, "covers only 5 days") {
		t.Fatalf("exit code %d: %s", status, stderr)
	}
	extended := suggestJSON(t, append(args, storeWith(t, "payment.billing", 5, 0))...)
	for _, r := range []*suggest.Report{extended, suggestJSON(t, "-f", mesh, "-n", "shop", "--traffic", saved)} {
		if r.Traffic.Pairs != 2 || r.Traffic.WindowSeconds != 9*24*3600 { // 10 days, less the oldest
			t.Errorf("got %+v", r.Traffic)
		}
	}
	status, stdout, _ := run(t, "suggest", "-f", mesh, "--check", "--prometheus", storeWith(t, "redis.data", 30, 3))
	if status != 3 || !strings.Contains(stdout, "no traffic for the last 3 days") {
		t.Errorf("exit code %d for outdated metrics: %s", status, stdout)
	}
}

func TestRefusedRunSavesNoTraffic(t *testing.T) {
	mesh := savedAs(t, "mesh.yaml", stdoutOf(t, "complete", "--demo"))
	invalid := savedAs(t, "invalid.yaml", []byte(meshtest.Object("Sidecar", "shop/broken", "egress: 5")))
	month := storeWith(t, "redis.data", 30, 0)
	for name, args := range map[string][]string{
		"incomplete input": {"-f", invalid, "-o", "yaml", "--prometheus", month},
		"unwritable file":  {"--update", filepath.Join(t.TempDir(), "missing", "sidecars.yaml"), "--prometheus", month},
		"another mesh":     {"--prometheus", fakePrometheus(t, respondWith(200, strings.ReplaceAll(paymentCalls, `"shop"`, `"other"`)))},
	} {
		saved := filepath.Join(t.TempDir(), "traffic.json")
		status, _, stderr := run(t, append([]string{"suggest", "-f", mesh, "-n", "shop", "--save-traffic", saved}, args...)...)
		if _, err := os.Stat(saved); status < 2 || err == nil {
			t.Errorf("%s: exit code %d, and the file exists: %t\n%s", name, status, err == nil, stderr)
		}
	}
	// A store that keeps one day can only reach a week through such runs.
	saved := filepath.Join(t.TempDir(), "traffic.json")
	status, _, stderr := run(t, "suggest", "-f", mesh, "--save-traffic", saved, "--prometheus", storeWith(t, "redis.data", 0, 0))
	if _, err := os.Stat(saved); status != 2 || err != nil {
		t.Errorf("one day: exit code %d, %v\n%s", status, err, stderr)
	}
}

func TestLintAndCheckNameTheSamePairs(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	observedClient, host := regexp.MustCompile(`shop/w\d`), regexp.MustCompile(`s\d\.data\.svc\.cluster\.local`)
	for seed := range meshtest.Seeds(2, 8) {
		random := rand.New(rand.NewPCG(seed, 0))
		mesh := meshtest.MeshConfig("outboundTrafficPolicy: {mode: " + []string{"ALLOW_ANY", "REGISTRY_ONLY"}[seed%2] + "}")
		calls, want := "", sets.New[string]()
		for i := range 5 {
			name := fmt.Sprint("w", i)
			pick := func() string { return meshtest.ServiceHost(fmt.Sprint("data/s", random.IntN(5))) }
			imported, named, observed := pick(), pick(), pick()
			mesh += meshtest.Object("Service", fmt.Sprint("data/s", i), "ports: [{name: "+[]string{"http", "tcp"}[i%2]+", port: 80}]") +
				meshtest.Object("Sidecar", "shop/"+name, "workloadSelector: {labels: {app: "+name+"}}, egress: [{hosts: [data/"+imported+"]}]") +
				meshtest.Object("Deployment", "shop/"+name, "selector: {matchLabels: {app: "+name+"}}, template: {metadata: {labels: {app: "+name+
					"}}, spec: {containers: [{name: app, image: app, env: [{name: URL, value: 'http://"+named+"'}]}]}}")
			calls += "shop," + name + "," + observed + "\n"
			want.Insert("shop/"+name+named, "shop/"+name+observed).Delete("shop/" + name + imported)
		}
		input := []string{"-f", savedAs(t, "mesh.yaml", []byte(mesh)), "--traffic", savedAs(t, "calls.csv", []byte(calls)), "-o", "json"}
		for _, command := range [][]string{{"suggest", "--check"}, {"lint", "MA3008", "MA3013"}} {
			var report struct {
				Missing  []suggest.MissingHost
				Findings []result.Finding
			}
			_, stdout, stderr := run(t, slices.Concat(command, input)...)
			if err := json.Unmarshal([]byte(stdout), &report); err != nil {
				t.Fatal(err, stderr)
			}
			got := sets.New[string]()
			for _, m := range report.Missing {
				got.Insert(m.Client + m.Host)
			}
			for _, f := range report.Findings {
				got.Insert(observedClient.FindString(f.Message+f.Cause) + host.FindString(f.Message))
			}
			if !got.Equal(want) {
				t.Errorf("seed %d: %s names %q, want %q", seed, command[0], sets.List(got), sets.List(want))
			}
		}
	}
}

func TestFilesThatChangeDuringTheRunAreKept(t *testing.T) {
	mesh := savedAs(t, "mesh.yaml", stdoutOf(t, "complete", "--demo"))
	for flag, name := range map[string]string{"--update": "sidecars.yaml", "--save-traffic": "traffic.json"} {
		file := filepath.Join(t.TempDir(), name)
		edit := noSeries
		save := sync.OnceFunc(func() { write(t, file, edit) })
		editing := fakePrometheus(t, func(w http.ResponseWriter, _ *http.Request) {
			save()
			fmt.Fprint(w, strings.Replace(noSeries, "[]", `[{"value":[0,"1"],"metric":{"source_workload_namespace":"shop",`+
				`"source_workload":"web-v1","request_protocol":"tcp","destination_service":"redis.data.svc.cluster.local"}}]`, 1))
		})
		status, _, stderr := run(t, "suggest", "-f", mesh, "-n", "shop", "--force", "--prometheus", editing, flag, file)
		if got, _ := os.ReadFile(file); status != 3 || string(got) != edit || !strings.Contains(stderr, "changed while the command was running") {
			t.Errorf("%s: exit code %d, and the file has %q\n%s", flag, status, got, stderr)
		}
	}
}
