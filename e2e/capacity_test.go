package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"regexp"
	"strconv"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// The mesh of TestCapacity: 600 Services of three pods, 200 of which have a proxy.
const (
	sizedNamespaces = 20
	sizedServices   = 600
	sizedPods       = 3 * sizedServices
	sizedProxies    = sizedPods / 9
)

// istiodDeployment represents the istiod process that a test starts. Without it, capacity reports an external control plane.
func istiodDeployment() object {
	labels := object{"app": "istiod"}
	container := object{"name": "discovery", "image": "docker.io/istio/pilot:1.31.0", "args": []any{"discovery"}}
	template := object{"metadata": object{"labels": labels}, "spec": object{"containers": []any{container}}}
	return object{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata("istio-system", "istiod", labels),
		"spec": object{"selector": object{"matchLabels": labels}, "template": template}}
}

func sizedMesh() (mesh, sidecars []*unstructured.Unstructured) {
	one := func(o object) *unstructured.Unstructured { return &unstructured.Unstructured{Object: o} }
	namespace := func(service int) string { return fmt.Sprintf("team-%02d", service%sizedNamespaces) }
	mesh = append(mesh, one(object{"apiVersion": "v1", "kind": "Namespace", "metadata": metadata("", "istio-system", nil)}),
		one(object{"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata("istio-system", "istio", nil), "data": object{"mesh": "rootNamespace: istio-system\n"}}))
	mesh = append(mesh, one(istiodDeployment()))
	for i := range sizedNamespaces {
		mesh = append(mesh, one(object{"apiVersion": "v1", "kind": "Namespace", "metadata": metadata("", namespace(i), nil)}))
		sidecars = append(sidecars, one(object{"apiVersion": "networking.istio.io/v1", "kind": "Sidecar", "metadata": metadata(namespace(i), "default", nil),
			"spec": object{"egress": []any{object{"hosts": []any{"./*", "istio-system/*"}}}}}))
	}
	for i := range sizedServices {
		app := fmt.Sprintf("service-%04d", i)
		var endpoints []any
		for n := 3 * i; n < 3*i+3; n++ {
			containers, labels := []any{object{"name": "app", "image": "example/app:1"}}, object{"app": app}
			if n%9 == 0 {
				containers = append(containers, object{"name": "istio-proxy", "image": "docker.io/istio/proxyv2:1.31.0", "args": []any{"proxy", "sidecar"}})
				labels["proxied"] = "yes"
			}
			pod := fmt.Sprintf("%s-%d", app, n%3)
			mesh = append(mesh, one(object{"apiVersion": "v1", "kind": "Pod", "metadata": metadata(namespace(i), pod, labels),
				"spec": object{"serviceAccountName": "default", "containers": containers},
				"status": object{"phase": "Running", "podIP": podIP(n), "podIPs": []any{object{"ip": podIP(n)}},
					"conditions": []any{object{"type": "Ready", "status": "True"}}}}))
			endpoints = append(endpoints, object{"addresses": []any{podIP(n)}, "conditions": object{"ready": true},
				"targetRef": object{"kind": "Pod", "name": pod, "namespace": namespace(i)}})
		}
		mesh = append(mesh, one(object{"apiVersion": "v1", "kind": "Service", "metadata": metadata(namespace(i), app, nil),
			"spec": object{"selector": object{"app": app}, "ports": []any{object{"name": "http", "port": int64(80), "targetPort": int64(8080)}}}}),
			one(object{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
				"metadata":  metadata(namespace(i), app+"-x", object{"kubernetes.io/service-name": app}),
				"ports":     []any{object{"name": "http", "port": int64(8080), "protocol": "TCP"}},
				"endpoints": endpoints}))
	}
	return mesh, sidecars
}

var highWater = regexp.MustCompile(`(?m)^VmHWM:\s+(\d+) kB$`)

// peak is the most memory that istiod has had, in bytes.
func (i *istiod) peak(t testing.TB) float64 {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", i.pid))
	if err != nil {
		t.Fatal(err)
	}
	kilobytes, err := strconv.ParseFloat(string(highWater.FindSubmatch(text)[1]), 64)
	if err != nil {
		t.Fatal(err)
	}
	return kilobytes * 1024
}

// istiod's peak memory depends on when its garbage collector runs. Without Sidecars, it varies between runs by about
// as much as the tolerance on the saving, so the test compares means. With Sidecars, it varies by a few MiB.
const (
	runsWithSidecars    = 2
	runsWithoutSidecars = 10
)

// TestCapacity compares the predicted peak memory with that of a real istiod, with and without a Sidecar in each
// namespace. Both predictions must be within 25%, and the saving within 30%.
func TestCapacity(t *testing.T) {
	if all() {
		_, _ = large() // Wait for the background setup: istiod's peak memory rises when it is short of CPU.
	}
	c, err := startCluster(t.TempDir(), anyAccount)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.stop)
	mesh, sidecars := sizedMesh()
	if err := c.createObjects(t.Context(), append(mesh, sidecars...)); err != nil {
		t.Fatal(err)
	}
	scoped := peakMemory{predicted: predictPeak(t, c)}
	for range runsWithSidecars {
		scoped.measure(t, c)
	}
	kubectl(t, c.kubeconfig, "delete", "sidecars", "--all", "--all-namespaces")
	open := peakMemory{predicted: predictPeak(t, c)}
	for range runsWithoutSidecars {
		open.measure(t, c)
	}
	if err := comparePeaks(open, scoped); err != nil {
		t.Error(err)
	}
}

// peakMemory holds a prediction and the sum of its measurements, in bytes.
type peakMemory struct {
	predicted, total float64
	runs             int
}

func comparePeaks(open, scoped peakMemory) error {
	within := func(what string, predicted, measured, tolerance float64) error {
		if math.Abs(predicted-measured) <= tolerance*measured {
			return nil
		}
		return fmt.Errorf("%s: predicted %.0f MiB, measured a mean of %.0f MiB", what, predicted/(1<<20), measured/(1<<20))
	}
	openMean, scopedMean := open.total/float64(open.runs), scoped.total/float64(scoped.runs)
	return errors.Join(
		within("without Sidecars", open.predicted, openMean, 0.25),
		within("with Sidecars", scoped.predicted, scopedMean, 0.25),
		within("saving", open.predicted-scoped.predicted, openMean-scopedMean, 0.30))
}

// tlsMemory is what capacity adds for the encryption of each connection (docs/
// capacity.md), which these have not.
const tlsMemory = 160_000

// predictPeak returns the peak memory that capacity predicts, in bytes.
func predictPeak(t *testing.T, c *cluster) float64 {
	t.Helper()
	var answer struct {
		Istiods []struct {
			Cases []struct {
				Connections int   `json:"connections"`
				Peak        int64 `json:"peakBytes"`
			} `json:"cases"`
		} `json:"istiods"`
	}
	o := mustAudit(t, c.kubeconfig, "capacity", "-o", "json")
	if err := json.Unmarshal([]byte(o.stdout), &answer); err != nil || len(answer.Istiods) != 1 {
		t.Fatalf("%v\n%s", err, o.stdout)
	}
	now := answer.Istiods[0].Cases[0]
	if now.Connections != sizedProxies {
		t.Fatalf("%d connections, want %d", now.Connections, sizedProxies)
	}
	return float64(now.Peak) - sizedProxies*tlsMemory
}

// measure starts a new istiod, connects the proxies, triggers one full push and records istiod's peak memory.
func (p *peakMemory) measure(t *testing.T, c *cluster) {
	t.Helper()
	ok := t.Run("istiod", func(t *testing.T) { // which ends with it
		i := startIstiod(t, c)
		all := connectPods(t, i, c, "", "proxied=yes")
		t.Run("a change for all", func(t *testing.T) { // which is taken back then
			all.awaitFullPush(t, i, c)
			peak := i.peak(t)
			t.Logf("predicted %.0f MiB, measured %.0f MiB", p.predicted/(1<<20), peak/(1<<20))
			p.total += peak
			p.runs++
		})
	})
	if !ok {
		t.FailNow()
	}
}
