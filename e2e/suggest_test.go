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

// TestSuggest follows the documented workflow: export traffic from Prometheus, generate Sidecars
// for a live cluster, and apply them.
func TestSuggest(t *testing.T) {
	c, err := startCluster(t.TempDir(), anyAccount)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.stop)
	if err := c.loadDemo(t.Context()); err != nil {
		t.Fatal(err)
	}
	// Each counter has one sample with the value 1, which increase() would not report.
	sample := func(metric, client, host, name string, age time.Duration) string {
		namespace, workload, _ := strings.Cut(client, "/")
		return fmt.Sprintf(`%s{reporter="source",source_workload_namespace=%q,source_workload=%q,`+
			"destination_service=%q,destination_service_name=%q} 1 %d\n", metric, namespace, workload, host, name, time.Now().Add(-age).Unix())
	}
	const requests, connections, day = "istio_requests_total", "istio_tcp_connections_opened_total", 24 * time.Hour
	week := "" // suggest requires data on seven days
	for age := 7 * day; age > 0; age -= day {
		week += sample(requests, "shop/checkout-v1", "cart.shop.svc.cluster.local", "cart", age)
	}
	prometheus := startPrometheus(t, week+sample(requests, "shop/checkout-v1", "payment.billing.svc.cluster.local", "payment", 31*day)+
		sample(requests, "shop/cart-v1", "payment.billing:9000", "PassthroughCluster", time.Second)+
		sample(connections, "billing/ledger-v1", "kafka.data.svc.cluster.local", "kafka", day)+
		sample(connections, "billing/ledger-v1", "orders-db.data.svc.cluster.local", "orders-db", 40*day))
	traffic := write(t, queryPrometheus(t, prometheus, mustAudit(t, c.kubeconfig, "suggest", "--print-query").stdout))
	suggest := func(args ...string) outcome {
		return audit(t, c.kubeconfig, append([]string{"suggest", "--all", "--traffic", traffic}, args...)...)
	}

	if o := suggest("--check"); o.status != 1 {
		t.Errorf("Sidecar shop/cart omits payment, but --check gave %+v", o)
	}
	_, watch, _ := strings.Cut(suggest().stdout, "Sidecar omits a host that is in use:")
	watch, _, _ = strings.Cut(watch, "\n\n")
	if got := queryPrometheus(t, prometheus, watch); strings.Count(got, `"metric"`) != 1 || !strings.Contains(got, "cart-v1") {
		t.Errorf("the watch query should return only the passthrough request: %s", got)
	}
	manifests := suggest("-o", "yaml").stdout
	const payment = "billing/payment.billing.svc.cluster.local # "
	for text, want := range map[string]int{
		payment + "observed": 1, payment + "the host is in the traffic data": 1, "data/kafka": 1, "data/orders-db": 0,
	} {
		if got := strings.Count(manifests, text); got != want {
			t.Errorf("%q appears %d times instead of %d in\n%s", text, got, want, manifests)
		}
	}
	applied := kubectl(t, c.kubeconfig, "apply", "--validate=strict", "-f", write(t, manifests))
	if strings.Count(applied, " created") != 3 || strings.Count(applied, " configured") != 1 {
		t.Errorf("want a new Sidecar in shop, billing and data, and one update:\n%s", applied)
	}
	if o := suggest("-o", "yaml"); o.status != 0 || suggest("--check").status != 0 || strings.Contains(o.stdout, "kind:") {
		t.Errorf("after applying: %+v", o)
	}
}

// startPrometheus serves the OpenMetrics samples on loopback and returns the URL. It scrapes nothing.
func startPrometheus(t *testing.T, samples string, flags ...string) string {
	t.Helper()
	data, address := t.TempDir(), fmt.Sprint("127.0.0.1:", freePort(t))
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
