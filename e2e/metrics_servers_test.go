package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// startPrometheus serves the OpenMetrics samples on loopback and returns the URL. It scrapes nothing.
func startPrometheus(t *testing.T, samples string, flags ...string) string {
	t.Helper()
	data, address := t.TempDir(), serverAddress(t)
	backfill := exec.Command("promtool", "tsdb", "create-blocks-from", "openmetrics", "--max-block-duration=2000h",
		write(t, samples+"# EOF\n"), data)
	if out, err := backfill.CombinedOutput(); err != nil {
		t.Fatalf("this test needs prometheus and promtool on the PATH: %v\n%s", err, out)
	}
	cmd := exec.CommandContext(t.Context(), "prometheus", "--config.file", write(t, "global: {}\n"), "--storage.tsdb.path", data,
		"--storage.tsdb.retention.time", "60d", "--web.listen-address", address, "--log.level", "error")
	cmd.Args = append(cmd.Args, flags...)
	return startMetricsServer(t, address, "/-/ready", cmd)
}

// startMetricsServer returns the server's URL when it is ready.
func startMetricsServer(t *testing.T, address, readyPath string, cmd *exec.Cmd) string {
	t.Helper()
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the context kills it
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if r, err := http.Get("http://" + address + readyPath); err == nil {
			_ = r.Body.Close()
			if r.StatusCode == http.StatusOK {
				return "http://" + address
			}
		}
	}
	t.Fatalf("%s did not become ready", cmd.Path)
	return ""
}

func queryPrometheus(t *testing.T, prometheus, query string) string {
	t.Helper()
	r, err := http.PostForm(prometheus+"/api/v1/query", url.Values{"query": {query}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Body.Close() }()
	body, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("%s: %v %s\n%s", query, err, r.Status, body)
	}
	return string(body)
}

func post(t *testing.T, address, body string) (status int) {
	t.Helper()
	response, err := http.Post(address, "application/x-www-form-urlencoded", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	return response.StatusCode
}

// startVictoriaMetrics serves the OpenMetrics samples on loopback and returns the URL.
func startVictoriaMetrics(t *testing.T, samples string) string {
	t.Helper()
	address := serverAddress(t)
	server := startMetricsServer(t, address, "/health", exec.CommandContext(t.Context(), "victoria-metrics",
		"-storageDataPath", t.TempDir(), "-retentionPeriod", "60d", "-httpListenAddr", address, "-loggerLevel", "ERROR", "-search.disableCache"))
	inMilliseconds := strings.ReplaceAll(samples, "\n", "000\n")
	response, err := http.Post(server+"/api/v1/import/prometheus", "text/plain", strings.NewReader(inMilliseconds))
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	eventually(t, "VictoriaMetrics to store the samples", func() bool {
		post(t, server+"/internal/force_flush", "")
		stored := queryPrometheus(t, server, `sum(count_over_time({__name__!=""}[50d]) keep_metric_names)`)
		return strings.Contains(stored, fmt.Sprintf(`"%d"]`, strings.Count(samples, "\n")))
	})
	return server
}
