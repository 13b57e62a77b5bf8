package e2e

import (
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// checkDaily installs deploy/ in the demo mesh, which has the Sidecars of the file, and then lets a workload start a new call.
func (m *monitoredCluster) checkDaily(t *testing.T, samples, sidecars string) {
	kubectl(t, m.kubeconfig, "apply", "--warnings-as-errors", "-k", filepath.Join(root, "deploy"))
	job, err := m.kube.BatchV1().CronJobs("mesh-audit").Get(t.Context(), "mesh-audit-check", metav1.GetOptions{})
	must(t, err)
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "check", Namespace: job.Namespace}, Spec: job.Spec.JobTemplate.Spec.Template.Spec}
	_, err = m.kube.CoreV1().Pods(pod.Namespace).Create(t.Context(), pod, metav1.CreateOptions{}) // Pod Security admission checks it
	must(t, err)
	awaitAuthorizer(t, m.cluster, "system:serviceaccount:mesh-audit:"+pod.Spec.ServiceAccountName, &rbacv1.PolicyRule{
		APIGroups: []string{""}, Resources: []string{"services/proxy"}, ResourceNames: []string{"http:prometheus:9090"}, Verbs: []string{"get"},
	}, "istio-system")

	passthrough := func(metric, host string) string {
		h := &history{}
		h.add(metric+`{cluster="east",reporter="source",source_workload_namespace="billing",source_workload="invoice-v1",`+
			`destination_service_name="PassthroughCluster",destination_service="`+host+`"}`, 1, 2*time.Hour, 0)
		return h.samples.String()
	}
	for _, c := range []struct {
		name, call string
		status     int
		log        string
	}{
		{"no new call", "", 0, "OK"},
		{"unnamed host", passthrough(tcpConnections, "unknown"), 3, "billing/invoice-v1"},
		{"named host", passthrough(httpRequests, "checkout.shop:8080"), 1, "--update"},
	} {
		t.Run(c.name, func(t *testing.T) {
			prometheus := m.serve(t, samples+c.call)
			o := finish(t, m.podCommand(t, pod))
			t.Log(o.stderr, o.stdout)
			if o.status != c.status || !strings.Contains(o.stdout, c.log) {
				t.Fatalf("exit code %d, want %d and %q", o.status, c.status, c.log)
			}
			if c.status != 1 {
				return
			}
			watch := mustAudit(t, m.kubeconfig, "suggest", "--prometheus=auto", "-o", "jsonpath={.watchQuery}").stdout
			if got := queryPrometheus(t, prometheus, watch); strings.Count(got, `"metric"`) != 1 || !strings.Contains(got, "checkout.shop") {
				t.Errorf("watchQuery must return only the new call: %s", got)
			}
			mustAudit(t, m.kubeconfig, "suggest", "--prometheus=auto", "--update", sidecars)
			kubectl(t, m.kubeconfig, "apply", "-f", sidecars)
			if o := finish(t, m.podCommand(t, pod)); o.status != 0 {
				t.Errorf("after the repair: %+v", o)
			}
		})
	}
}

// podCommand runs the plugin with a pod's arguments and service account, and without a writable home directory.
// If the system forbids the mount namespace for the token, flags supply it.
func (c *cluster) podCommand(t *testing.T, pod *corev1.Pod) *exec.Cmd {
	token := strings.TrimSpace(kubectl(t, c.kubeconfig, "-n", pod.Namespace, "create", "token", pod.Spec.ServiceAccountName))
	dir := t.TempDir()
	for name, text := range map[string]string{"token": token, "ca.crt": string(c.config.CAData), "namespace": pod.Namespace} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	const mount = `to=/var/run/secrets/kubernetes.io/serviceaccount && mount -t tmpfs none /var/run && mkdir -p $to && cp "$0"/* $to && "$@"`
	inPod := func(program string) *exec.Cmd { return exec.Command("unshare", "-rm", "sh", "-c", mount, dir, program) }
	cmd := inPod(plugin())
	if err := inPod("true").Run(); err != nil {
		t.Log("cannot mount the token:", err)
		cmd = exec.Command(plugin(), "--server", c.config.Host, "--certificate-authority", "ca.crt", "--token", token)
	}
	server, err := url.Parse(c.config.Host)
	must(t, err)
	cmd.Args = append(cmd.Args, pod.Spec.Containers[0].Args...)
	cmd.Dir = dir
	cmd.Env = []string{
		"PATH=/usr/bin:/bin", "HOME=/proc", "TMPDIR=/proc",
		"KUBERNETES_SERVICE_HOST=" + server.Hostname(), "KUBERNETES_SERVICE_PORT=" + server.Port(),
	}
	return cmd
}

func TestSidecarAlerts(t *testing.T) {
	manifest, err := os.ReadFile(filepath.Join(root, "deploy", "alerts.yaml"))
	must(t, err)
	_, rules, _ := strings.Cut(string(manifest), "\nspec:\n")
	tests, err := os.ReadFile("testdata/alerts_test.yaml")
	must(t, err)
	file := write(t, strings.Replace(string(tests), "rules.yaml", write(t, rules), 1))
	if out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
