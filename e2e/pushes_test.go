package e2e

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

var recordPushes = flag.Bool("record-pushes", false, "save the mesh, logs and metrics of the TestPushes tests in testdata")

// The mesh of TestPushes has 48 proxies, 132 Services of two pods, and a headless TCP Service.
const (
	pushNamespaces = 12
	pushServices   = 132
	pushProxies    = 48
	exporterPods   = 20
	scheduleLength = 90 * time.Second
)

func pushService(i int) (namespace, name string) {
	name = fmt.Sprintf("service-%03d", i)
	if i%pushNamespaces == 0 {
		return "monitoring", name
	}
	return fmt.Sprintf("team-%02d", i%pushNamespaces), name
}

func pushMesh() (mesh []*unstructured.Unstructured) {
	add := func(o object) { mesh = append(mesh, &unstructured.Unstructured{Object: o}) }
	add(object{"apiVersion": "v1", "kind": "Namespace", "metadata": metadata("", "istio-system", nil)})
	add(object{"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata("istio-system", "istio", nil),
		"data": object{"mesh": "rootNamespace: istio-system\n"}})
	add(istiodDeployment())
	pods := 0
	addService := func(namespace, name, clusterIP, portName string, port int64, replicas, proxies int) {
		var endpoints []any
		for n := range replicas {
			containers, labels := []any{object{"name": "app", "image": "example/app:1"}}, object{"app": name}
			if n < proxies {
				containers = append(containers,
					object{"name": "istio-proxy", "image": "docker.io/istio/proxyv2:1.31.0", "args": []any{"proxy", "sidecar"}})
				labels["proxied"] = "yes"
			}
			pod, ip := fmt.Sprintf("%s-%d", name, n), podIP(pods)
			pods++
			add(object{"apiVersion": "v1", "kind": "Pod", "metadata": metadata(namespace, pod, labels),
				"spec": object{"serviceAccountName": "default", "containers": containers},
				"status": object{"phase": "Running", "podIP": ip, "podIPs": []any{object{"ip": ip}},
					"conditions": []any{object{"type": "Ready", "status": "True"}}}})
			endpoints = append(endpoints, object{"addresses": []any{ip}, "conditions": object{"ready": true},
				"targetRef": object{"kind": "Pod", "name": pod, "namespace": namespace}})
		}
		add(object{"apiVersion": "v1", "kind": "Service", "metadata": metadata(namespace, name, nil),
			"spec": object{"clusterIP": clusterIP, "selector": object{"app": name}, "ports": []any{object{"name": portName, "port": port}}}})
		add(object{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4", "endpoints": endpoints,
			"metadata": metadata(namespace, name, object{"kubernetes.io/service-name": name}),
			"ports":    []any{object{"name": portName, "port": port, "protocol": "TCP"}}})
	}
	for i := range pushServices {
		namespace, name := pushService(i)
		if i < pushNamespaces {
			add(object{"apiVersion": "v1", "kind": "Namespace", "metadata": metadata("", namespace, nil)})
		}
		proxies := 0
		if i < pushProxies {
			proxies = 1
		}
		addService(namespace, name, fmt.Sprintf("10.100.0.%d", i+1), "http", int64(8080+i%5), 2, proxies)
	}
	addService("monitoring", "exporter", "None", "tcp-metrics", 9100, exporterPods, 0)
	add(object{"apiVersion": "v1", "kind": "Secret", "metadata": metadata("monitoring", "token", nil)})
	return mesh
}

// pushRun is what a run of the schedule changed, and what istiod's metric counted.
type pushRun struct {
	Bytes           float64 `json:"bytes"`
	ExporterChanges int     `json:"exporterChanges"`
	SecretChanges   int     `json:"secretChanges"`

	log []byte
}

// runSchedule changes the mesh at random times, with the same seed in every run.
func (r *pushRun) runSchedule(t *testing.T, c *cluster, _ *istiod) {
	random := rand.New(rand.NewPCG(1, 2))
	isUnready := map[string]bool{}
	setReady := func(namespace, name string, ready bool) {
		patch := fmt.Appendf(nil, `[{"op": "replace", "path": "/endpoints/1/conditions/ready", "value": %t}]`, ready)
		_, err := c.kube.DiscoveryV1().EndpointSlices(namespace).Patch(t.Context(), name, types.JSONPatchType, patch, metav1.PatchOptions{})
		must(t, err)
	}
	toggle := func(namespace, name string) {
		setReady(namespace, name, isUnready[name])
		isUnready[name] = !isUnready[name]
	}
	changes := []struct {
		perSecond float64
		apply     func()
	}{
		{1, func() { toggle(pushService(1)) }},
		{1.5, func() { toggle(pushService(2 + random.IntN(pushServices-2))) }},
		{0.12, func() {
			r.ExporterChanges++
			toggle("monitoring", "exporter")
		}},
		{0.5, func() {
			r.SecretChanges++
			patch := fmt.Appendf(nil, `{"stringData": {"token": "%d"}}`, time.Now().UnixNano())
			_, err := c.kube.CoreV1().Secrets("monitoring").Patch(t.Context(), "token", types.MergePatchType, patch, metav1.PatchOptions{})
			must(t, err)
		}},
	}
	type event struct {
		at    time.Duration
		apply func()
	}
	var events []event
	for _, change := range changes {
		for range int(math.Round(change.perSecond * scheduleLength.Seconds())) {
			events = append(events, event{time.Duration(random.Int64N(int64(scheduleLength))), change.apply})
		}
	}
	slices.SortFunc(events, func(a, b event) int { return int(a.at - b.at) })
	start := time.Now()
	for _, e := range events {
		time.Sleep(time.Until(start.Add(e.at)))
		e.apply()
	}
	t.Cleanup(func() { // so that the next run makes the same changes
		for i := range pushServices {
			if namespace, name := pushService(i); isUnready[name] {
				kubectl(t, c.kubeconfig, "patch", "endpointslice", "-n", namespace, name, "--type=json",
					"-p", `[{"op": "replace", "path": "/endpoints/1/conditions/ready", "value": true}]`)
			}
		}
	})
}

var sentBytesMetric = regexp.MustCompile(`(?m)^pilot_xds_config_size_bytes_sum\{.*\} (\S+)$`)

// settledBytes waits until istiod sends nothing more, and returns all bytes that it has sent.
func (i *istiod) settledBytes(t *testing.T) float64 {
	for last := -1.0; ; time.Sleep(2 * time.Second) {
		total := 0.0
		for _, match := range sentBytesMetric.FindAllSubmatch(i.scrape(t), -1) {
			n, err := strconv.ParseFloat(string(match[1]), 64)
			must(t, err)
			total += n
		}
		if total == last {
			return total
		}
		last = total
	}
}

func measurePushes(t *testing.T, c *cluster, name, logLevel string, schedule func(*pushRun, *testing.T, *cluster, *istiod)) *pushRun {
	r := &pushRun{}
	measured := t.Run(name, func(t *testing.T) {
		i := startIstiodWithLog(t, c, logLevel)
		connectPods(t, i, c, "", "proxied=yes")
		before := i.settledBytes(t)
		earlier := len(i.log(t))
		schedule(r, t, c, i)
		r.Bytes = i.settledBytes(t) - before
		r.log = i.log(t)[earlier:]
	})
	if !measured {
		t.FailNow()
	}
	return r
}

// TestPushes compares scope --pushes and suggest --pushes with the metric of a real istiod, before and after the suggested Sidecars.
func TestPushes(t *testing.T) {
	c, err := startCluster(t.TempDir(), anyAccount)
	must(t, err)
	t.Cleanup(c.stop)
	mesh := pushMesh()
	must(t, c.createObjects(t.Context(), mesh))

	open := measurePushes(t, c, "without Sidecars", "default:info", (*pushRun).runSchedule)
	log := write(t, string(open.log))
	t.Log(mustAudit(t, c.kubeconfig, "scope", "--pushes", log).stdout)
	var report struct {
		Seconds, BytesPerSecond, EstimatedBytesPerSecond float64
		Causes                                           []struct{ Name string }
	}
	must(t, json.Unmarshal([]byte(mustAudit(t, c.kubeconfig, "scope", "--pushes", log, "-o", "json").stdout), &report))
	headline, estimate := report.BytesPerSecond*report.Seconds/open.Bytes, report.EstimatedBytesPerSecond*report.Seconds/open.Bytes
	t.Logf("istiod sent %.0f bytes. The headline is %.3f times that, and the estimate %.3f times.", open.Bytes, headline, estimate)
	if first := report.Causes[0].Name; first != "Service monitoring/exporter" {
		t.Errorf("the first cause is %s, want the headless Service", first)
	}
	if math.Abs(headline-1) > 0.15 || estimate < 0.6 || estimate > 1.5 {
		t.Error("want a headline within 15%, and an estimate of 0.6 to 1.5 times the metric")
	}

	suggest := []string{"suggest", "--declared-only", "--pushes", log}
	t.Log(mustAudit(t, c.kubeconfig, suggest...).stdout)
	promised := promisedSaving(t, c, suggest)
	sidecars := mustAudit(t, c.kubeconfig, append(suggest, "-o", "yaml")...).stdout
	kubectl(t, c.kubeconfig, "apply", "-f", write(t, sidecars))
	scoped := measurePushes(t, c, "with Sidecars", "default:info,push:debug", (*pushRun).runSchedule)
	saved := 1 - scoped.Bytes/open.Bytes
	t.Logf("With the Sidecars, istiod sent %.0f bytes: %.1f%% less. suggest promised %.1f%%.", scoped.Bytes, 100*saved, 100*promised)
	if math.Abs(promised-saved) > 0.1 {
		t.Error("want a saving within 10 points of the promise")
	}
	if *recordPushes {
		savePushRuns(t, "pushlog", mesh, sidecars, map[string]*pushRun{"open": open, "scoped": scoped}, "open", "scoped")
	}
}

// promisedSaving returns the fraction of the push traffic that the Sidecars of a suggest command save.
func promisedSaving(t *testing.T, c *cluster, suggest []string) float64 {
	var proposal struct {
		PushBytesPerSecond float64
		Selected           struct {
			Saving struct{ PushBytesPerSecond float64 }
		}
	}
	must(t, json.Unmarshal([]byte(mustAudit(t, c.kubeconfig, append(suggest, "-o", "json")...).stdout), &proposal))
	return proposal.Selected.Saving.PushBytesPerSecond / proposal.PushBytesPerSecond
}

func savePushRuns(t *testing.T, name string, mesh []*unstructured.Unstructured, sidecars string, runs map[string]*pushRun, logs ...string) {
	dir := filepath.Join(root, "testdata", name)
	must(t, os.MkdirAll(dir, 0o755))
	manifests, err := json.Marshal(object{"apiVersion": "v1", "kind": "List", "items": mesh})
	must(t, err)
	files := map[string][]byte{"mesh.json.gz": manifests}
	for _, run := range logs {
		files[run+".log.gz"] = runs[run].log
	}
	for name, text := range files {
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		_, err := w.Write(text)
		must(t, err)
		must(t, w.Close())
		must(t, os.WriteFile(filepath.Join(dir, name), compressed.Bytes(), 0o644))
	}
	metrics, err := json.MarshalIndent(runs, "", "  ")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "measured.json"), append(metrics, '\n'), 0o644))
	must(t, os.WriteFile(filepath.Join(dir, "sidecars.yaml"), []byte(sidecars), 0o644))
}
