package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// oneLargeService has 2,000 pods. Their environment variables make them about as large as injected pods.
func oneLargeService() (mesh []*unstructured.Unstructured) {
	add := func(o object) { mesh = append(mesh, &unstructured.Unstructured{Object: o}) }
	for _, name := range []string{"istio-system", "load"} {
		add(object{"apiVersion": "v1", "kind": "Namespace", "metadata": metadata("", name, nil)})
	}
	add(object{"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata("istio-system", "istio", nil), "data": object{"mesh": "{}"}})
	add(object{"apiVersion": "v1", "kind": "Service", "metadata": metadata("load", "all", nil),
		"spec": object{"selector": object{"app": "all"}, "ports": []any{object{"name": "http", "port": int64(80)}}}})
	add(istiodDeployment())
	var env, endpoints []any
	for n := range 80 {
		env = append(env, object{"name": fmt.Sprint("SETTING_", n), "value": fmt.Sprintf("%0100d", n)})
	}
	for n := range 2000 {
		name := fmt.Sprint("all-", n)
		labels := object{"app": "all", "index": fmt.Sprint(n), "security.istio.io/tlsMode": "istio"}
		proxy := object{"name": "istio-proxy", "image": "docker.io/istio/proxyv2:1.31.0", "args": []any{"proxy", "sidecar"}}
		add(object{"apiVersion": "v1", "kind": "Pod", "metadata": metadata("load", name, labels),
			"spec":   object{"serviceAccountName": "default", "containers": []any{object{"name": "app", "image": "app", "env": env}, proxy}},
			"status": object{"phase": "Running", "podIP": podIP(n), "conditions": []any{object{"type": "Ready", "status": "True"}}}})
		endpoints = append(endpoints, object{"addresses": []any{podIP(n)}, "conditions": object{"ready": true},
			"targetRef": object{"kind": "Pod", "name": name, "namespace": "load"}})
	}
	for n, chunk := range slices.Collect(slices.Chunk(endpoints, 100)) {
		add(object{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4", "endpoints": chunk,
			"metadata": metadata("load", fmt.Sprint("all-", n), object{"kubernetes.io/service-name": "all"}),
			"ports":    []any{object{"name": "http", "port": int64(80), "protocol": "TCP"}}})
	}
	return mesh
}

// BenchmarkIstiodPeaks compares a real istiod with the prediction, at start-up and for a large Service. Use -benchtime 1x.
func BenchmarkIstiodPeaks(b *testing.B) {
	c, err := startCluster(b.TempDir(), anyAccount)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(c.stop)
	if err := c.createObjects(b.Context(), oneLargeService()); err != nil {
		b.Fatal(err)
	}
	report := func(b *testing.B, i *istiod, predicted float64) {
		b.ReportMetric(i.peak(b)/(1<<20), "measured-MiB")
		b.ReportMetric(predicted/(1<<20), "predicted-MiB")
	}
	b.Run("start-up", func(b *testing.B) {
		pod, err := c.kube.CoreV1().Pods("load").Get(b.Context(), "all-0", metav1.GetOptions{})
		if err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(float64(pod.Size()), "pod-bytes")
		report(b, startIstiod(b, c, "KUBE_FEATURE_WatchListClient=false"), predictScenario(b, c, 1).StartupBytes)
	})
	for _, count := range []int{150, 700} {
		b.Run(fmt.Sprint(count, "-connections"), func(b *testing.B) {
			i := startIstiod(b, c)
			all := connectPods(b, i, c, "load", fmt.Sprint("index<", count))
			for _, ready := range []bool{false, true, false, true} {
				before := all.assignments.Load()
				kubectl(b, c.kubeconfig, "patch", "-n", "load", "endpointslice", "all-0", "--type=json", "-p",
					fmt.Sprintf(`[{"op":"replace","path":"/endpoints/0/conditions/ready","value":%t}]`, ready))
				eventually(b, "istiod to push the endpoints", func() bool { return all.assignments.Load() >= before+int64(count) })
			}
			all.awaitFullPush(b, i, c)
			report(b, i, predictScenario(b, c, count).PeakBytes-float64(count*tlsMemory))
		})
	}
}

type scenario struct{ PeakBytes, StartupBytes float64 }

// predictScenario returns the last what-if scenario, in which a new istiod pod receives all connections.
func predictScenario(b *testing.B, c *cluster, connections int) scenario {
	var report struct{ Istiods []struct{ Cases []scenario } }
	o := mustAudit(b, c.kubeconfig, "capacity", "-o", "json", "--what-if", fmt.Sprint("connections=", connections))
	if err := json.Unmarshal([]byte(o.stdout), &report); err != nil {
		b.Fatal(err)
	}
	cases := report.Istiods[0].Cases
	return cases[len(cases)-1]
}
