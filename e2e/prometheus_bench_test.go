package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/rand"
)

// BenchmarkPrometheus reports the CPU time and peak memory that reading 35 days of traffic adds to the plugin.
// Each series is a different client-host pair and has samples on every day, which is the worst case.
// Each client has ten hosts and three pods, which are replaced daily.
func BenchmarkPrometheus(b *testing.B) {
	lint := []string{"lint", "MA1003", "--demo", "--fail-on", "never"}
	for _, count := range []int{2000, 20_000} {
		b.Run(strconv.Itoa(count), func(b *testing.B) {
			server := servePairs(b, count)
			for b.Loop() {
				baseCPU, baseMB := pluginUsage(b, lint...)
				cpu, peakMB := pluginUsage(b, append(lint, "--prometheus", server)...)
				b.ReportMetric((cpu - baseCPU).Seconds(), "added-cpu-s")
				b.ReportMetric(peakMB-baseMB, "added-MB")
			}
		})
	}
}

func servePairs(b *testing.B, count int) string {
	series := make([]string, count)
	for i := range series {
		series[i] = fmt.Sprintf(`{"metric":{"destination_service":"service-%[1]d.team-%[2]d.svc.cluster.local",`+
			`"destination_service_name":"service-%[1]d","destination_service_namespace":"team-%[2]d","reporter":"source",`+
			`"request_protocol":"http","connection_security_policy":"unknown",`+
			`"destination_workload":"service-%[1]d","destination_workload_namespace":"team-%[2]d",`+
			`"source_cluster":"Kubernetes","source_workload":"client-%[3]d","source_workload_namespace":"team-%[4]d"},"value":[1700000000,"1"]}`,
			i%1000, i%50, i/10, i/10%50)
	}
	all := strings.Join(series, ",")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, `{"status":"success","data":{"resultType":"vector","result":[`)
		if strings.Contains(r.FormValue("query"), "istio_build") {
			fmt.Fprint(w, proxySeries(count/10))
		} else if strings.Contains(r.FormValue("query"), "istio_") {
			fmt.Fprint(w, all)
		}
		fmt.Fprint(w, "]}}")
	}))
	b.Cleanup(server.Close)
	return server.URL
}

// proxySeries returns new pod names on each call. A day with a rollout has the pods of two ReplicaSets.
func proxySeries(clients int) string {
	var series []string
	for i := range 2 * clients {
		replicaSet := fmt.Sprintf("client-%d-%s", i/2, rand.String(10))
		for range 3 {
			series = append(series, fmt.Sprintf(`{"metric":{"component":"proxy","namespace":"team-%d","pod":"%s-%s"},"value":[1700000000,"1"]}`,
				i/2%50, replicaSet, rand.String(5)))
		}
	}
	return strings.Join(series, ",")
}

// pluginUsage reads the peak memory from /proc, because the child's rusage starts with the memory of this process.
func pluginUsage(b *testing.B, args ...string) (cpu time.Duration, peakMB float64) {
	cmd := exec.CommandContext(b.Context(), plugin(), args...)
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	for range time.Tick(5 * time.Millisecond) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
		match := highWater.FindSubmatch(status)
		if match == nil { // the process has exited
			break
		}
		kibibytes, _ := strconv.ParseFloat(string(match[1]), 64)
		peakMB = kibibytes * 1024 / 1e6
	}
	if err := cmd.Wait(); err != nil {
		b.Fatal(err)
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), peakMB
}
