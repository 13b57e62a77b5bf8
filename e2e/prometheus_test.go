package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// history builds OpenMetrics samples, and a CSV file of the same traffic.
type history struct{ samples, csv strings.Builder }

// add writes a series with a sample every two hours, between two ages.
func (h *history) add(series string, value int, oldest, newest time.Duration) {
	for age := oldest; age >= newest; age -= 2 * time.Hour {
		fmt.Fprintf(&h.samples, "%s %d %d\n", series, value, time.Now().Add(-age-time.Minute).Unix())
	}
}

func trafficSeries(metric, cluster, client, service string) string {
	namespace, workload, _ := strings.Cut(client, "/")
	name, serviceNamespace, _ := strings.Cut(service, ".")
	// A Telemetry resource can remove the label destination_service.
	return fmt.Sprintf(`%s{cluster=%q,reporter="source",source_workload_namespace=%q,source_workload=%q,`+
		`destination_service_name=%q,destination_service_namespace=%q}`, metric, cluster, namespace, workload, name, serviceNamespace)
}

func demoHistory(cartPod string) *history {
	const requests, day = "istio_requests_total", 24 * time.Hour
	h := &history{}
	call := func(metric, client, service string, oldest, newest time.Duration) {
		h.add(trafficSeries(metric, "east", client, service), 1, oldest, newest)
		fmt.Fprintf(&h.csv, "%s,%s.svc.cluster.local\n", strings.Replace(client, "/", ",", 1), service)
	}
	for _, client := range []string{"shop/checkout-v1", "billing/invoice-v1", "billing/payment-v1", "billing/ledger-v1"} {
		for _, service := range []string{"payment.billing", "ledger.billing", "cart.shop"} {
			call(requests, client, service, 36*day, 0)
		}
	}
	call("istio_tcp_connections_opened_total", "billing/ledger-v1", "kafka.data", 30*day, 30*day) // a monthly job
	h.add(trafficSeries(requests, "west", "billing/ledger-v1", "orders-db.data"), 1, day, 0)

	h.add(fmt.Sprintf(`container_memory_working_set_bytes{container="istio-proxy",namespace="shop",pod=%q}`, cartPod), 72<<20, 0, 0)
	h.add(fmt.Sprintf(`container_memory_working_set_bytes{container="cart",namespace="shop",pod=%q}`, cartPod), 900<<20, 0, 0)
	// Two jobs scrape one istiod pod, and only one of them names it.
	for _, job := range []string{`job="istiod"`, `job="pods",namespace="istio-system",pod="istiod-5c4b8-bbbbb"`} {
		target := `{instance="192.0.2.1:15014",` + job
		h.add("pilot_info"+target+`,version="1.31.0"}`, 1, 0, 0)
		h.add("pilot_xds"+target+`,version="1.31.0"}`, 20, 0, 0)
		h.add("pilot_xds"+target+`,version="1.30.3"}`, 7, 0, 0)
		h.add("process_resident_memory_bytes"+target+"}", 400<<20, 3*day, 3*day)
		h.add("process_resident_memory_bytes"+target+"}", 140<<20, 0, 0)
	}
	return h
}

// prometheusManifests have no EndpointSlice, which cannot have a loopback address. The plugin therefore falls back to port forwarding.
const prometheusManifests = `---
{apiVersion: v1, kind: Service, metadata: {name: prometheus, namespace: istio-system},
  spec: {selector: {app: prometheus}, ports: [{name: http, port: 80, targetPort: web}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: prometheus-0, namespace: istio-system, labels: {app: prometheus}},
  spec: {nodeName: ` + standInNode + `, containers: [{name: server, image: prometheus, ports: [{name: web, containerPort: 9090}]}]},
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}
`

func TestPrometheus(t *testing.T) {
	c, err := startCluster(t.TempDir(), anyAccount)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.stop)
	k := startKubelet()
	defer k.server.Close()
	err = errors.Join(k.join(t.Context(), c), c.loadDemo(t.Context()), c.create(t.Context(), []byte(prometheusManifests)))
	if err != nil {
		t.Fatal(err)
	}
	cartPod := kubectl(t, c.kubeconfig, "get", "pods", "-n", "shop", "-l", "app=cart", "-o", "jsonpath={.items[0].metadata.name}")
	h := demoHistory(cartPod)
	prometheus, victoria := startPrometheus(t, h.samples.String()), startVictoriaMetrics(t, h.samples.String())
	k.listeners.Store("istio-system/prometheus-0:9090", strings.TrimPrefix(prometheus, "http://"))

	for _, target := range []string{"auto", victoria} {
		if o := mustAudit(t, c.kubeconfig, "scope", "shop/"+cartPod, "--prometheus", target); !strings.Contains(o.stdout, "memory: 72 MiB") {
			t.Errorf("%s: scope lacks the measured memory: %+v", target, o)
		}
		o := mustAudit(t, c.kubeconfig, "capacity", "--prometheus", target)
		if !regexp.MustCompile(`PEAK\n +istiod-5c4b8-bbbbb +27 +140 MiB +400 MiB .*\n +Proxy`).MatchString(o.stdout) {
			t.Errorf("%s: want one istiod pod with 20 + 7 connections: %+v", target, o)
		}
	}

	sidecars := func(args ...string) outcome {
		return audit(t, c.kubeconfig, append([]string{"suggest", "--all", "--exact", "-o", "yaml"}, args...)...)
	}
	want := sidecars("--traffic", write(t, h.csv.String())).stdout
	if !strings.Contains(want, "kafka.data.svc.cluster.local # observed") {
		t.Fatalf("the Sidecars lack the monthly job's host:\n%s", want)
	}
	const east = "--prometheus-selector=cluster=east"
	query := mustAudit(t, c.kubeconfig, "suggest", "--print-query", east).stdout
	// The limit is below both the 12 series of a day and the 12 daily samples of one series.
	limited := startPrometheus(t, h.samples.String(), "--query.max-samples=10")
	saved := filepath.Join(t.TempDir(), "traffic.json")
	for _, args := range [][]string{
		{"--prometheus", "auto", east, "--save-traffic", saved},
		{"--traffic", saved},
		{"--prometheus", "istio-system/prometheus:http", east, "--prometheus-config", write(t, "authorization: {credentials: x}")},
		{"--prometheus", victoria, east},
		{"--prometheus", limited, east},
		{"--traffic", write(t, queryPrometheus(t, prometheus, query))},
		{"--traffic", write(t, queryPrometheus(t, victoria, query))},
	} {
		if o := sidecars(args...); o.status != 0 || o.stdout != want || strings.Contains(o.stderr, "covers only") {
			t.Errorf("%v: %s\n%s", args, firstDifference(o.stdout, want), o.stderr)
		}
	}
	if o := sidecars("--prometheus", "auto"); o.status != 2 || !strings.Contains(o.stderr, `cluster="west"`) {
		t.Errorf("without a selector, this mesh might be the cluster with two days of data: %+v", o)
	}
	if status := post(t, limited+"/api/v1/query", "query="+url.QueryEscape(query)); status != http.StatusUnprocessableEntity {
		t.Errorf("the limited server must reject a single query, but returned %d", status)
	}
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
	address := fmt.Sprint("127.0.0.1:", freePort(t))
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
