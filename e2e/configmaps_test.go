package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
)

var listConfigMaps = rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"configmaps"}, Verbs: []string{"list"}}

// keepConfigMapHost repeats the README's commands without and with the optional role, after a workload gets an address from a ConfigMap.
func (m *monitoredCluster) keepConfigMapHost(t *testing.T, dir string) {
	const note, password = "ConfigMaps were not read", "hunter2"
	must(t, m.create(t.Context(), []byte(`{apiVersion: v1, kind: Namespace, metadata: {name: archive}}
---
{apiVersion: v1, kind: Service, metadata: {name: tapes, namespace: archive}, spec: {ports: [{name: http, port: 80}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: ledger, namespace: billing},
  data: {TAPES_URL: "http://ledger:`+password+`@tapes.archive", PASSWORD: `+password+`}}
`)))
	kubectl(t, m.kubeconfig, "-n", "billing", "patch", "deployment", "ledger-v1", "--type=json",
		`--patch=[{"op":"add","path":"/spec/template/spec/containers/0/envFrom","value":[{"configMapRef":{"name":"ledger"}}]}]`)
	user, err := m.addUser("sre")
	must(t, err)
	sidecars := func() string { return kubectl(t, m.kubeconfig, "-n", "billing", "get", "sidecars", "-o", "yaml") }

	if summary := m.runREADME(t, user, dir); strings.Count(summary, note) != 1 || strings.Contains(sidecars(), "archive/") {
		t.Errorf("without the role, the host must be unknown, with one note:\n%s%s", summary, sidecars())
	}

	binding := regexp.MustCompile(`(?m)^# +kubectl (.*mesh-audit-configmaps.*)USER$`).FindStringSubmatch(mustAudit(t, user, "rbac").stdout)
	kubectl(t, m.kubeconfig, strings.Fields(binding[1]+"sre")...)
	awaitAuthorizer(t, m.cluster, "sre", &listConfigMaps, "")
	summary := m.runREADME(t, user, dir)
	if strings.Contains(summary, note) || !strings.Contains(sidecars(), "archive/") {
		t.Errorf("with the role, the host must be imported:\n%s%s", summary, sidecars())
	}
	file, err := os.ReadFile(filepath.Join(dir, "sidecars.yaml"))
	must(t, err)
	if strings.Contains(summary+string(file), password) {
		t.Error("the output has a value of the ConfigMap")
	}
}

// addConfigMapComponent installs the daily check with the component, and waits until its service account has the permission.
func (m *monitoredCluster) addConfigMapComponent(t *testing.T) {
	dir := t.TempDir()
	must(t, os.CopyFS(filepath.Join(dir, "deploy"), os.DirFS(filepath.Join(root, "deploy"))))
	must(t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte("resources: [deploy]\ncomponents: [deploy/configmaps]\n"), 0o600))
	kubectl(t, m.kubeconfig, "apply", "-k", dir)
	awaitAuthorizer(t, m.cluster, "system:serviceaccount:mesh-audit:mesh-audit-check", &listConfigMaps, "")
}

// BenchmarkConfigMaps reports the CPU time and peak memory that reading 5,000 ConfigMaps adds to the plugin.
// Pods refer to all of them, and nearly every word is unique. The first 100 have almost 1 MiB, and the others 10 kB.
func BenchmarkConfigMaps(b *testing.B) {
	const count, perPod = 5000, 10
	c := small // benchmarks run after all tests
	for first := 0; first < count; first += perPod {
		container := corev1.Container{Name: "app", Image: "app"}
		for i := first; i < first+perPod; i++ {
			configMap, err := c.kube.CoreV1().ConfigMaps("shop").Create(b.Context(), benchmarkConfigMap(i), metav1.CreateOptions{})
			must(b, err)
			use := &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: configMap.Name}}
			container.EnvFrom = append(container.EnvFrom, corev1.EnvFromSource{ConfigMapRef: use})
		}
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("reader-", first)}}
		pod.Spec.Containers = []corev1.Container{container}
		_, err := c.kube.CoreV1().Pods("shop").Create(b.Context(), pod, metav1.CreateOptions{})
		must(b, err)
	}
	kinds, config := shipped(b)
	withoutRole := grant(b, c, "plain", kinds.Rules, config.Rules, "")
	suggest := []string{"suggest", "--declared-only", "--timeout=10m", "--kubeconfig"}
	for b.Loop() {
		baseCPU, baseMB := pluginUsage(b, append(suggest, withoutRole)...)
		cpu, peakMB := pluginUsage(b, append(suggest, c.kubeconfig)...)
		b.ReportMetric((cpu - baseCPU).Seconds(), "added-cpu-s")
		b.ReportMetric(peakMB-baseMB, "added-MB")
	}
}

func benchmarkConfigMap(i int) *corev1.ConfigMap {
	size := 10_000
	if i < 100 {
		size = 1_000_000
	}
	var file strings.Builder
	for file.Len() < size {
		fmt.Fprintf(&file, "option-%s: %s\n", rand.String(8), rand.String(12))
	}
	return &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("settings-%04d", i)},
		Data:       map[string]string{"LEDGER_URL": "http://ledger.billing:8080", "application.yaml": file.String()},
	}
}
