package plugin_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestCustomClientsBesideOtherChanges(t *testing.T) {
	job, stock := workerKinds["ScaledJob"](""), withEnv("URL", "http://stock.data")
	store := func(replicas int) string {
		return meshtest.Workload{Name: "data/db", Stateful: true, Replicas: replicas}.String() +
			meshtest.Object("Service", "data/db", "clusterIP: None, selector: {app: db}, ports: [{name: tcp, port: 5432}]")
	}
	cpu := "{groupName: cpu, " + podTemplate(stock) + "}"
	gpu := "{groupName: gpu, " + strings.Replace(podTemplate(""), "app: worker", "app: worker, sidecar.istio.io/inject: 'false'", 1) + "}"
	ray := func(groups ...string) string {
		return customResource("ray.io/v1", "RayCluster", "shop/ray", "workerGroupSpecs: ["+strings.Join(groups, ", ")+"]")
	}
	admits := func(label string) string {
		return meshtest.Object("NetworkPolicy", "data/stock", "podSelector: {}",
			"ingress: [{from: [{namespaceSelector: {}, podSelector: {matchLabels: {"+label+"}}}]}]")
	}
	byOperatorLabel, byOtherApp := admits("ray.io/cluster: ray"), admits("app: other")
	for name, c := range map[string]struct {
		before, after string
		status        int
		want          string
	}{
		"new pods need addresses": {job + store(3), job + store(4), 0, ""},
		"templates reordered":     {ray(cpu, gpu), ray(gpu, cpu), 0, "No difference"},
		"the operator's label":    {byOperatorLabel, byOperatorLabel + ray(cpu, gpu), 0, "shop/ray-cpu are not checked"},
		"a contradicting label":   {byOtherApp, byOtherApp + ray(cpu, gpu), 1, "shop/ray-cpu names stock.data"},
	} {
		status, output := diffManifests(t, registryOnlyMesh+c.before, registryOnlyMesh+c.after, "--fail-on", "lost,unreachable", "--all")
		if status != c.status || !strings.Contains(strings.Join(strings.Fields(output), " "), c.want) {
			t.Errorf("%s: exit status %d, want %d and %q\n%s", name, status, c.status, c.want, output)
		}
	}
}

func TestKnativeServiceReplacesAService(t *testing.T) {
	before := registryOnlyMesh + strings.ReplaceAll(httpApplication("shop/resize"), "port: 80}", "port: 8080}") + workerKinds["Deployment"]("")
	after := registryOnlyMesh + workerKinds["Deployment"](withEnv("URL", "http://resize.shop.svc.cluster.local"))
	knative := customResource("serving.knative.dev/v1", "Service", "shop/resize", podTemplate(""))
	for head, want := range map[string]bool{after: true, after + knative: false} {
		if _, output := diffManifests(t, before, head); strings.Contains(output, "cannot be reached") != want {
			t.Errorf("want an unreachable dependency: %t\n%s", want, output)
		}
	}
}

func TestAcceptLeavingAmbientMode(t *testing.T) {
	const namespace = "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop, labels: {istio.io/dataplane-mode: ambient}}\n"
	enrolled := namespace + httpApplication("shop/web") + workerKinds["Deployment"]("")
	left := strings.Replace(enrolled, "{labels: {app: worker}}", "{labels: {app: worker, istio.io/dataplane-mode: none}}", 1)
	check := []string{"diff", manifestFile(t, enrolled), manifestFile(t, left), "--fail-on", "lost", "--accepted", t.TempDir()}
	for _, step := range []struct {
		args   []string
		status int
		want   string
	}{{nil, 1, "without a proxy"}, {[]string{"--accept", "Intended"}, 0, ""}, {nil, 0, "shop/worker leaves ambient mode"}} {
		if status, stdout, stderr := run(t, append(check, step.args...)...); status != step.status || !strings.Contains(stdout, step.want) {
			t.Fatalf("exit status %d, want %d and %q\n%s%s", status, step.status, step.want, stdout, stderr)
		}
	}
}

// The messages are those of release 6b97970a.
func TestStoredAcceptanceCoversTheCustomClientsThatItNames(t *testing.T) {
	const account = "'The change breaks requests from service account shop/NAME, which is listed in an AuthorizationPolicy. " +
		"No pod in the input uses this service account, but an operator or an unrendered release might create it.'"
	const service = "{name: Sidecar/shop/default, message: 'This policy changed and may apply to the pods of Knative Service shop/NAME, " +
		"which are not analyzed.'}"
	before, accepted := registryOnlyMesh+workerKinds["Knative"](""), t.TempDir()
	after := before + meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*, ops/*]}]")
	for _, entry := range []string{account, service} {
		for name, want := range map[string]int{"worker": 0, "worker-b": 1} {
			text := "apiVersion: mesh-audit/v1alpha1\nkind: AcceptedChange\nreason: Closed.\n" +
				"requests: [{host: stock.data.svc.cluster.local, from: [shop/cart, shop/web]}]\n" +
				"unanalyzed: [" + strings.Replace(entry, "NAME", name, 1) + "]\n"
			if err := os.WriteFile(filepath.Join(accepted, "a.yaml"), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			if status, output := diffManifests(t, before, after, "--accepted", accepted); status != want {
				t.Errorf("%s\nexit status %d, want %d\n%s", text, status, want, output)
			}
		}
	}
}
