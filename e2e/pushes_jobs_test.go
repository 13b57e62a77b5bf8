package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

const (
	jobNamespace = "batch"
	jobRuns      = 60 // one a second
)

// jobMesh adds a CronJob to pushMesh, in a namespace without running pods.
func jobMesh() []*unstructured.Unstructured {
	template := object{"metadata": object{"labels": object{"app": "report"}},
		"spec": object{"restartPolicy": "Never", "containers": []any{object{"name": "app", "image": "example/app:1"}}}}
	return append(pushMesh(),
		&unstructured.Unstructured{Object: object{"apiVersion": "v1", "kind": "Namespace",
			"metadata": metadata("", jobNamespace, object{"istio-injection": "enabled"})}},
		&unstructured.Unstructured{Object: object{"apiVersion": "batch/v1", "kind": "CronJob", "metadata": metadata(jobNamespace, "report", nil),
			"spec": object{"schedule": "* * * * *", "jobTemplate": object{"spec": object{"template": template}}}}})
}

// runJobs starts a short-lived pod every second, while a pod of another namespace flaps and a headless Service changes once.
func (r *pushRun) runJobs(t *testing.T, c *cluster, i *istiod) {
	setReady := func(namespace, name string, ready bool) {
		patch := fmt.Appendf(nil, `[{"op": "replace", "path": "/endpoints/1/conditions/ready", "value": %t}]`, ready)
		_, err := c.kube.DiscoveryV1().EndpointSlices(namespace).Patch(t.Context(), name, types.JSONPatchType, patch, metav1.PatchOptions{})
		must(t, err)
	}
	seconds := time.Tick(time.Second)
	for n := range jobRuns {
		<-seconds
		runJobPod(t, c, i, n)
		namespace, name := pushService(1)
		setReady(namespace, name, n%2 == 1)
		if n == jobRuns/2 {
			r.ExporterChanges++
			exporter, err := c.kube.DiscoveryV1().EndpointSlices("monitoring").Get(t.Context(), "exporter", metav1.GetOptions{})
			must(t, err)
			setReady("monitoring", "exporter", !*exporter.Endpoints[1].Conditions.Ready)
		}
	}
}

// runJobPod creates a pod, connects its proxy until that has its configuration, and deletes the pod.
func runJobPod(t *testing.T, c *cluster, i *istiod, n int) {
	pods := c.kube.CoreV1().Pods(jobNamespace)
	pod, err := pods.Create(t.Context(), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{GenerateName: fmt.Sprintf("report-%d-", 29641000+n), Labels: map[string]string{"app": "report"}},
		Spec: corev1.PodSpec{ServiceAccountName: "default", Containers: []corev1.Container{
			{Name: "app", Image: "example/app:1"},
			{Name: "istio-proxy", Image: "docker.io/istio/proxyv2:1.31.0", Args: []string{"proxy", "sidecar"}},
		}},
	}, metav1.CreateOptions{})
	must(t, err)
	pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, PodIP: podIP(1000 + n)}
	pod, err = pods.UpdateStatus(t.Context(), pod, metav1.UpdateOptions{})
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	proxy, node := &connections{}, agent(t, pod)
	proxy.group.Go(func() {
		if err := proxy.follow(ctx, i.xds, node); ctx.Err() == nil {
			t.Errorf("%s: %v", pod.Name, err)
		}
	})
	eventually(t, "the Job's proxy to have its config", func() bool { return proxy.complete.Load() == 1 })
	cancel()
	proxy.group.Wait()
	must(t, pods.Delete(t.Context(), pod.Name, metav1.DeleteOptions{}))
}

const jobSidecar = `---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: default, namespace: batch}
spec:
  egress:
  - hosts: [./*, team-01/*, istio-system/*]
`

// TestPushesOfJobs compares the promised savings with a real istiod when connections dominate:
// with the suggested Sidecars of the 12 namespaces that have running pods, and then with one for the Jobs too.
func TestPushesOfJobs(t *testing.T) {
	c, err := startCluster(t.TempDir(), anyAccount)
	must(t, err)
	t.Cleanup(c.stop)
	mesh := jobMesh()
	must(t, c.createObjects(t.Context(), mesh))
	open := measurePushes(t, c, "without Sidecars", "default:info", (*pushRun).runJobs)
	log := write(t, string(open.log))
	t.Log(mustAudit(t, c.kubeconfig, "scope", "--pushes", log).stdout)
	var report struct {
		BytesPerSecond, AfterBytesPerSecond float64
		Causes                              []struct{ Connections struct{ Namespaces []string } }
	}
	suggest := []string{"suggest", "--declared-only", "--pushes", log, "--top", "12"}
	sidecars := mustAudit(t, c.kubeconfig, append(suggest, "-o", "yaml")...).stdout
	all := write(t, sidecars+jobSidecar)
	priced := mustAudit(t, c.kubeconfig, "scope", "--pushes", log, "--on", "live", "-f", all, "-o", "json").stdout
	must(t, json.Unmarshal([]byte(priced), &report))
	if first := report.Causes[0].Connections.Namespaces; !slices.Equal(first, []string{jobNamespace}) {
		t.Errorf("the first cause has the namespaces %v, want that of the Jobs", first)
	}
	runs := map[string]*pushRun{"open": open}
	for _, step := range []struct {
		name, file string
		promised   float64
	}{{"suggested", write(t, sidecars), promisedSaving(t, c, suggest)}, {"all", all, 1 - report.AfterBytesPerSecond/report.BytesPerSecond}} {
		kubectl(t, c.kubeconfig, "apply", "-f", step.file)
		runs[step.name] = measurePushes(t, c, step.name+" Sidecars", "default:info", (*pushRun).runJobs)
		saved := 1 - runs[step.name].Bytes/open.Bytes
		t.Logf("With %s Sidecars, istiod sent %.1f%% less. The promise was %.1f%%.", step.name, 100*saved, 100*step.promised)
		if math.Abs(step.promised-saved) > 0.1 {
			t.Error("want a saving within 10 points of the promise")
		}
	}
	if *recordPushes {
		savePushRuns(t, "pushlog-jobs", mesh, sidecars+jobSidecar, runs, "open")
	}
}
