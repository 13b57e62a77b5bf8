package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	httpRequests   = "istio_requests_total"
	tcpConnections = "istio_tcp_connections_opened_total"
	day            = 24 * time.Hour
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
	h := &history{}
	call := func(metric, client, service string, oldest, newest time.Duration) {
		h.add(trafficSeries(metric, "east", client, service), 1, oldest, newest)
		fmt.Fprintf(&h.csv, "%s,%s.svc.cluster.local\n", strings.Replace(client, "/", ",", 1), service)
	}
	for _, client := range []string{"shop/checkout-v1", "billing/invoice-v1", "billing/payment-v1", "billing/ledger-v1"} {
		for _, service := range []string{"payment.billing", "ledger.billing", "cart.shop"} {
			call(httpRequests, client, service, 36*day, 0)
		}
	}
	call(tcpConnections, "billing/ledger-v1", "kafka.data", 30*day, 30*day)                                // a monthly job
	h.add(trafficSeries(tcpConnections, "east", "billing/ledger-v1", "orders-db.data"), 1, 40*day, 40*day) // too old
	h.add(trafficSeries(httpRequests, "west", "billing/ledger-v1", "orders-db.data"), 1, day, 0)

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

// prometheusManifests have no endpoints, so the plugin falls back to port forwarding until prometheusEndpoints exist.
const prometheusManifests = `---
{apiVersion: v1, kind: Service, metadata: {name: prometheus, namespace: istio-system},
  spec: {selector: {app: prometheus}, ports: [{name: http, port: 9090, targetPort: web}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: prometheus-0, namespace: istio-system, labels: {app: prometheus}},
  spec: {nodeName: ` + standInNode + `, containers: [{name: server, image: prometheus, ports: [{name: web, containerPort: 9091}]}]},
  status: {phase: Running, podIP: 192.0.2.90, conditions: [{type: Ready, status: "True"}]}}
`

const prometheusEndpoints = `---
{apiVersion: v1, kind: Endpoints, metadata: {name: prometheus, namespace: istio-system}, subsets: [{ports: [{name: http, port: 9091}],
  addresses: [{ip: 192.0.2.90, targetRef: {kind: Pod, name: prometheus-0, namespace: istio-system}}]}]}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [{name: http, port: 9091}],
  metadata: {name: prometheus, namespace: istio-system, labels: {kubernetes.io/service-name: prometheus}},
  endpoints: [{addresses: [192.0.2.90], conditions: {ready: true}, targetRef: {kind: Pod, name: prometheus-0, namespace: istio-system}}]}
`

// monitoredCluster can run the pod of prometheusManifests.
type monitoredCluster struct {
	*cluster
	node    *kubelet
	network *podNetwork
}

func startMonitoredCluster(t *testing.T) *monitoredCluster {
	m := &monitoredCluster{node: startKubelet(), network: startPodNetwork(t)}
	t.Cleanup(m.node.server.Close)
	var err error
	m.cluster, err = startCluster(t.TempDir(), anyAccount, m.network.flag)
	must(t, err)
	t.Cleanup(m.stop)
	must(t, m.node.join(t.Context(), m.cluster))
	return m
}

// serve runs Prometheus as that pod until the test ends, and returns its URL on loopback.
func (m *monitoredCluster) serve(t *testing.T, samples string) string {
	prometheus := startPrometheus(t, samples)
	address := strings.TrimPrefix(prometheus, "http://")
	m.node.listeners.Store("istio-system/prometheus-0:9091", address)
	m.network.servers.Store("192.0.2.90:9091", address)
	return prometheus
}

// TestPrometheus shares one cluster between its parts. The daily check needs the Sidecars of the README's commands.
func TestPrometheus(t *testing.T) {
	m := startMonitoredCluster(t)
	must(t, m.loadDemo(t.Context()))
	must(t, m.create(t.Context(), []byte(prometheusManifests)))
	t.Run("stores", m.compareStores)

	must(t, m.create(t.Context(), []byte(prometheusEndpoints)))
	samples := demoRollout.samples(t, m.cluster)
	t.Run("replicas", func(t *testing.T) { m.combineReplicas(t, samples) })
	dir := t.TempDir()
	applied := t.Run("README", func(t *testing.T) {
		m.serve(t, samples)
		m.followREADME(t, &demoRollout, dir)
	})
	applied = applied && t.Run("ConfigMaps", func(t *testing.T) {
		m.serve(t, samples)
		m.keepConfigMapHost(t, dir)
	})
	if applied {
		t.Run("CronJob", func(t *testing.T) { m.checkDaily(t, samples, filepath.Join(dir, "sidecars.yaml")) })
		t.Run("ConfigMap component", m.addConfigMapComponent)
	}
}

// followRoleAdvice returns the kubeconfig of a user who started without any role, and followed each error's advice.
func (m *monitoredCluster) followRoleAdvice(t *testing.T) string {
	user, err := m.addUser("newcomer")
	must(t, err)
	m.grantPrintedRoles(t, user, "newcomer")
	for _, missing := range []string{"need get on services/proxy", "need create on pods/portforward"} {
		if o := audit(t, user, "suggest", "--prometheus=auto"); o.status != 3 || !strings.Contains(o.stderr, missing) {
			t.Errorf("want %q: %+v", missing, o)
		}
		m.grantPrintedRoles(t, user, "newcomer")
	}
	return user
}

func (m *monitoredCluster) compareStores(t *testing.T) {
	c := m.cluster
	cartPod := kubectl(t, c.kubeconfig, "get", "pods", "-n", "shop", "-l", "app=cart", "-o", "jsonpath={.items[0].metadata.name}")
	h := demoHistory(cartPod)
	h.addProxies(t, c, "", 36)
	// A proxy counts only if every cluster has it. The second cluster has scraped all but the ledger for as long as the first.
	for line := range strings.Lines(h.samples.String()) {
		if strings.HasPrefix(line, "istio_build{") && !strings.Contains(line, `pod="ledger-`) {
			h.samples.WriteString(strings.Replace(line, `cluster="east"`, `cluster="west"`, 1))
		}
	}
	prometheus := m.serve(t, h.samples.String())
	victoria := startVictoriaMetrics(t, h.samples.String())
	user := m.followRoleAdvice(t)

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
		return audit(t, user, append([]string{"suggest", "--all", "--exact", "-o", "yaml"}, args...)...)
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
	if o := sidecars("--prometheus", "auto"); o.status != 0 || !strings.Contains(o.stdout, "- '*/*' # deployment/ledger-v1") {
		t.Errorf("without a selector, the ledger must keep its imports, because one cluster has only two days of it: %+v", o)
	}
	if status := post(t, limited+"/api/v1/query", "query="+url.QueryEscape(query)); status != http.StatusUnprocessableEntity {
		t.Errorf("the limited server must reject a single query, but returned %d", status)
	}

	// Like the second server of Istio's production guide, this store has more history for istiod, but not its memory.
	federated := &history{}
	federated.add(`pilot_xds{instance="192.0.2.1:15014"}`, 27, 10*day, 0)
	federated.add(trafficSeries(httpRequests, "east", "shop/web-v1", "cart.shop"), 1, 10*day, 0)
	second := strings.ReplaceAll(prometheusManifests, ": prometheus", ": global-prometheus")
	must(t, c.create(t.Context(), []byte(second)))
	defer kubectl(t, c.kubeconfig, "delete", "--force", "-f", write(t, second))
	address := strings.TrimPrefix(startPrometheus(t, federated.samples.String()), "http://")
	m.node.listeners.Store("istio-system/global-prometheus-0:9091", address)
	for name, advantage := range map[string]string{"lint": "the longest history", "capacity": "istiod's memory"} {
		o := audit(t, c.kubeconfig, name, "--prometheus=auto")
		if !strings.Contains(o.stderr, "chose istio-system/prometheus:9090, which has "+advantage) || strings.Contains(o.stderr, "cannot") {
			t.Errorf("%s: %s", name, o.stderr)
		}
	}
}

// combineReplicas adds a second replica, which alone has a request of the last three days.
func (m *monitoredCluster) combineReplicas(t *testing.T, samples string) {
	_, pod, _ := strings.Cut(strings.TrimPrefix(prometheusManifests, "---\n"), "---\n")
	pod = strings.NewReplacer("prometheus-0", "prometheus-1", "192.0.2.90", "192.0.2.91").Replace(pod)
	must(t, m.create(t.Context(), []byte(pod)))
	defer kubectl(t, m.kubeconfig, "delete", "--force", "-f", write(t, pod))
	m.serve(t, samples)
	young := &history{}
	young.add(trafficSeries(tcpConnections, "east", "billing/ledger-v1", "orders-db.data"), 1, 3*day, 0)
	m.network.servers.Store("192.0.2.91:9091", strings.TrimPrefix(startPrometheus(t, young.samples.String()), "http://"))

	user, err := m.addUser("replicas")
	must(t, err)
	m.grantPrintedRoles(t, m.kubeconfig, "replicas")
	o := mustAudit(t, user, "suggest", "--prometheus=auto", "--exact", "-o", "yaml")
	for _, host := range []string{"kafka.data", "orders-db.data"} {
		if !strings.Contains(o.stdout, host+".svc.cluster.local # observed") || strings.Contains(o.stderr, "replica") {
			t.Errorf("the Sidecars must import %s, without a warning: %+v", host, o)
		}
	}
}
