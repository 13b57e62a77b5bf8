package e2e

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// installCheck applies a kustomization, and returns a pod of its CronJob once the service account has a permission.
func (m *monitoredCluster) installCheck(t *testing.T, dir string, permission *rbacv1.PolicyRule) *corev1.Pod {
	kubectl(t, m.kubeconfig, "apply", "--warnings-as-errors", "-k", dir)
	job, err := m.kube.BatchV1().CronJobs("mesh-audit").Get(t.Context(), "mesh-audit-check", metav1.GetOptions{})
	must(t, err)
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{GenerateName: "check-", Namespace: job.Namespace}, Spec: job.Spec.JobTemplate.Spec.Template.Spec,
	}
	_, err = m.kube.CoreV1().Pods(pod.Namespace).Create(t.Context(), pod, metav1.CreateOptions{}) // Pod Security admission checks it
	must(t, err)
	awaitAuthorizer(t, m.cluster, "system:serviceaccount:mesh-audit:"+pod.Spec.ServiceAccountName, permission, "istio-system")
	return pod
}

const invoicePassthrough = `{cluster="east",reporter="source",source_workload_namespace="billing",source_workload="invoice-v1",` +
	`destination_service_name="PassthroughCluster",destination_service="%s"}`

// passthroughCounters returns the counters of a pod that opened a connection every two hours between two ages, and still runs.
func passthroughCounters(oldest, newest time.Duration, bytesBack int) string {
	h := &history{}
	for metric, step := range map[string]int{tcpConnections: 1, "istio_tcp_sent_bytes_total": bytesBack} {
		for age := oldest; age >= 0; age -= 2 * time.Hour {
			count := 1 + int((oldest-max(age, newest))/(2*time.Hour))
			h.add(metric+fmt.Sprintf(invoicePassthrough, "unknown"), count*step, age, age)
		}
	}
	return h.samples.String()
}

// checkDaily installs deploy/ in the demo mesh, which has the Sidecars of the file, and then lets a workload start new calls.
func (m *monitoredCluster) checkDaily(t *testing.T, samples, sidecars string) {
	pod := m.installCheck(t, filepath.Join(root, "deploy"), &rbacv1.PolicyRule{
		APIGroups: []string{""}, Resources: []string{"services/proxy"}, ResourceNames: []string{"http:prometheus:9090"}, Verbs: []string{"get"},
	})
	expect := func(t *testing.T, pod *corev1.Pod, status int, log string) {
		t.Helper()
		o := finish(t, m.podCommand(t, pod))
		t.Log(o.stderr, o.stdout)
		if o.status != status || !strings.Contains(o.stdout, log) {
			t.Fatalf("exit code %d, want %d and %q", o.status, status, log)
		}
	}
	t.Run("no new call", func(t *testing.T) {
		m.serve(t, samples)
		expect(t, pod, 0, "OK")
	})
	t.Run("a first call to the internet", func(t *testing.T) {
		m.serve(t, samples+passthroughCounters(2*time.Hour, 0, 19))
		expect(t, pod, 0, "gets responses")
	})
	t.Run("named host", func(t *testing.T) {
		h := &history{}
		h.add(httpRequests+fmt.Sprintf(invoicePassthrough, "checkout.shop:8080"), 1, 2*time.Hour, 0)
		prometheus := m.serve(t, samples+h.samples.String())
		expect(t, pod, 1, "--add-only --update")
		watch := mustAudit(t, m.kubeconfig, "suggest", "--prometheus=auto", "-o", "jsonpath={.watchQuery}").stdout
		if got := queryPrometheus(t, prometheus, watch); strings.Count(got, `"metric"`) != 1 || !strings.Contains(got, "checkout.shop") {
			t.Errorf("watchQuery must return only the new call: %s", got)
		}
	})
	t.Run("refused connections", func(t *testing.T) {
		m.serve(t, samples+passthroughCounters(2*time.Hour, 0, 0))
		m.logRefusedConnection(t)
		expect(t, pod, 3, "billing/invoice-v1")
		withoutRole := pod.DeepCopy()
		withoutRole.Spec.Containers[0].Args = append(withoutRole.Spec.Containers[0].Args, "--proxy-logs")
		expect(t, withoutRole, 3, "is forbidden")

		dir := t.TempDir()
		must(t, os.CopyFS(filepath.Join(dir, "deploy"), os.DirFS(filepath.Join(root, "deploy"))))
		must(t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte("{resources: [deploy], components: [deploy/proxy-logs]}"), 0o600))
		withLogs := m.installCheck(t, dir, &rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"pods/log"}, Verbs: []string{"get"}})
		expect(t, withLogs, 1, "does not import checkout.shop")
		m.followAlert(t, sidecars)
		expect(t, withLogs, 0, "OK")
	})
	t.Run("a day after the repair", func(t *testing.T) {
		m.serve(t, samples+passthroughCounters(30*time.Hour, 24*time.Hour, 0))
		expect(t, pod, 0, "has not failed in the last day")
	})
}

// logRefusedConnection gives the pods of billing/invoice-v1 the line that Envoy writes if a STRICT server closes a passthrough connection.
func (m *monitoredCluster) logRefusedConnection(t *testing.T) {
	service, err := m.kube.CoreV1().Services("shop").Get(t.Context(), "checkout", metav1.GetOptions{})
	must(t, err)
	pods, err := m.kube.CoreV1().Pods("billing").List(t.Context(), metav1.ListOptions{LabelSelector: "app=invoice"})
	must(t, err)
	line := fmt.Sprintf(`%s [%[1]s] "- - -" 0 UR - - "-" 158 0 188 - "-" "-" "-" "-" "%s:8080" PassthroughCluster `+
		"10.244.0.4:46944 %[2]s:8080 10.244.0.4:46938 - -\n", time.Now().UTC().Format(time.RFC3339), service.Spec.ClusterIP)
	// A log of less than a day would leave the client unwatched.
	start := time.Now().Add(-30*time.Hour).UTC().Format(time.RFC3339) + " Envoy proxy is ready\n"
	for i := range pods.Items {
		m.node.logs.Store("billing/"+pods.Items[i].Name, start+line)
	}
}

// followAlert runs the command in the description of the passthrough alert, and applies the file that has the Sidecars.
func (m *monitoredCluster) followAlert(t *testing.T, sidecars string) {
	rules, err := os.ReadFile(filepath.Join(root, "deploy", "alerts.yaml"))
	must(t, err)
	description := strings.ReplaceAll(string(rules), "{{ $labels.source_workload_namespace }}", "billing")
	commands := regexp.MustCompile(`(?m)^ +kubectl (.*)$`).FindAllStringSubmatch(description, -1)
	if len(commands) != 1 {
		t.Fatalf("the repair must take one command: %q", commands)
	}
	cmd := command(t, m.kubeconfig, strings.Fields(commands[0][1])...)
	cmd.Dir = filepath.Dir(sidecars)
	o := finish(t, cmd)
	t.Log(commands[0][0], "\n", o.stderr, o.stdout)
	if o.status != 0 {
		t.Fatalf("exit code %d", o.status)
	}
	kubectl(t, m.kubeconfig, "apply", "-f", sidecars)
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
