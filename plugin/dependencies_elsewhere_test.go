package plugin_test

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func httpApplication(name string) string {
	_, app, _ := strings.Cut(name, "/")
	return meshtest.Workload{Name: name}.String() +
		meshtest.Object("Service", name, "selector: {app: "+app+"}, ports: [{name: http, port: 80}]")
}

func customResource(apiVersion, kind, name, spec string) string {
	_, rest, _ := strings.Cut(meshtest.Object(kind, name, spec), "\nkind:")
	return "---\napiVersion: " + apiVersion + "\nkind:" + rest
}

func podTemplate(container string) string {
	return "template: {metadata: {labels: {app: worker}}, spec: {serviceAccountName: worker, containers: [{name: app, image: v1, " +
		container + "}]}}"
}

func jobTemplate(container string) string {
	return strings.Replace(podTemplate(container), "containers:", "restartPolicy: Never, containers:", 1)
}

// workerKinds return the workload shop/worker with additional container fields.
var workerKinds = map[string]func(string) string{
	"Deployment": func(c string) string {
		return meshtest.Object("Deployment", "shop/worker", "selector: {matchLabels: {app: worker}}", podTemplate(c))
	},
	"Knative": func(c string) string {
		return customResource("serving.knative.dev/v1", "Service", "shop/worker", podTemplate(c))
	},
	"Rollout": func(c string) string {
		return customResource("argoproj.io/v1alpha1", "Rollout", "shop/worker", "selector: {matchLabels: {app: worker}}, "+podTemplate(c))
	},
	"StatefulSet": func(c string) string {
		return meshtest.Object("StatefulSet", "shop/worker", "selector: {matchLabels: {app: worker}}", podTemplate(c))
	},
	"Job": func(c string) string { return customResource("batch/v1", "Job", "shop/worker", jobTemplate(c)) },
	"CronJob": func(c string) string {
		return customResource("batch/v1", "CronJob", "shop/worker", "schedule: '@daily', jobTemplate: {spec: {"+jobTemplate(c)+"}}")
	},
	"DeploymentConfig": func(c string) string {
		return customResource("apps.openshift.io/v1", "DeploymentConfig", "shop/worker", "replicas: 1, "+podTemplate(c))
	},
	"ScaledJob": func(c string) string {
		return customResource("keda.sh/v1alpha1", "ScaledJob", "shop/worker", "jobTargetRef: {"+podTemplate(c)+"}")
	},
}

func withEnv(name, value string) string { return "env: [{name: " + name + ", value: '" + value + "'}]" }

var registryOnlyMesh = meshtest.Namespaces("shop", "data", "ops") + meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}") +
	httpApplication("shop/web") + httpApplication("shop/cart") + httpApplication("data/stock") + httpApplication("ops/unused")

func TestAnyPodTemplateIsAClient(t *testing.T) {
	allows := func(accounts string) string {
		return meshtest.Object("AuthorizationPolicy", "data/stock", "selector: {matchLabels: {app: stock}}",
			"rules: [{from: [{source: {serviceAccounts: ["+accounts+"]}}]}]")
	}
	both, onlyWeb, stock := allows("shop/web, shop/worker"), allows("shop/web"), withEnv("URL", "http://stock.data")
	for kind, worker := range workerKinds {
		for name, c := range map[string]struct {
			before, after string
			status        int
			want          string
		}{
			"new image":          {worker(stock), strings.Replace(worker(stock), "image: v1", "image: v2", 1), 0, ""},
			"allowed dependency": {worker("") + both, worker(stock) + both, 0, ""},
			"denied dependency":  {worker("") + onlyWeb, worker(stock) + onlyWeb, 1, "shop/worker names stock.data in its env"},
			"new workload":       {onlyWeb, worker(stock) + onlyWeb, 1, "shop/worker names stock.data in its env"},
			"access removed":     {worker(stock) + both, worker(stock) + onlyWeb, 1, "shop/worker names stock.data in its env"},
			"account renamed":    {worker(stock) + both, strings.Replace(worker(stock), "Name: worker", "Name: jobs", 1) + both, 1, "shop/worker"},
			"external host":      {worker(""), worker(withEnv("URL", "https://api.pay.io")), 1, "+  hosts:\n+  - api.pay.io\n"},
		} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				status, output := diffManifests(t, registryOnlyMesh+c.before, registryOnlyMesh+c.after, "--fail-on", "unreachable")
				if status != c.status || !strings.Contains(output, c.want) {
					t.Errorf("exit status %d, want %d and %q\n%s", status, c.status, c.want, output)
				}
			})
		}
	}
}

// Release 6b97970a wrote the name of the Rollout's ReplicaSet.
func TestStoredAcceptanceCoversARollout(t *testing.T) {
	before, accepted := registryOnlyMesh+workerKinds["Rollout"](""), t.TempDir()
	after := before + meshtest.Object("AuthorizationPolicy", "data/stock", "action: DENY",
		"rules: [{from: [{source: {serviceAccounts: [shop/worker]}}]}]")
	for client, want := range map[string]int{"shop/worker-5955ff5f57": 0, "shop/worker-canary": 1} {
		text := "apiVersion: mesh-audit/v1alpha1\nkind: AcceptedChange\nreason: Closed.\n" +
			"requests: [{host: stock.data.svc.cluster.local, from: [" + client + "]}]\n"
		if err := os.WriteFile(filepath.Join(accepted, "a.yaml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if status, output := diffManifests(t, before, after, "--accepted", accepted); status != want {
			t.Errorf("%s: exit status %d, want %d\n%s", client, status, want, output)
		}
	}
}

func TestHostsThatControllersCreate(t *testing.T) {
	client := func(address string) string {
		return registryOnlyMesh + workerKinds["Deployment"](withEnv("DB_ADDR", address))
	}
	database := customResource("postgresql.cnpg.io/v1", "Cluster", "data/orders", "instances: 2")
	store := func(replicas int) string {
		return meshtest.Workload{Name: "data/db", Stateful: true, Replicas: replicas}.String() +
			meshtest.Object("Service", "data/db", "clusterIP: None, selector: {app: db}, ports: [{name: tcp, port: 5432}]")
	}
	orders, second, both := client("orders-rw.data:5432"), client("db-1.db.data:5432"), client("db-0.db.data:5432,db-1.db.data:5432")
	for name, c := range map[string]struct {
		before, after string
		status        int
	}{
		"database added":                    {client(""), orders + database, 0},
		"database removed":                  {orders + database, orders, 3},
		"database removed with its address": {orders + database, client(""), 0},
		"named pod removed":                 {second + store(2), second + store(1), 3},
		"other pod removed":                 {second + store(3), second + store(2), 0},
		"one of two seeds removed":          {both + store(2), both + store(1), 0},
		"TLS to a plaintext port":           {client("http://cart:80"), client("https://cart:80"), 1},
	} {
		if status, output := diffManifests(t, c.before, c.after, "--fail-on", "unreachable"); status != c.status {
			t.Errorf("%s: exit status %d, want %d\n%s", name, status, c.status, output)
		}
	}
	cluster := snapshotOfRunning(t, client(""), podStates[0])
	for after, want := range map[string]int{orders + database: 0, orders: 1} {
		if status, output := diffManifests(t, client(""), after, "--fail-on", "unreachable", "--on", cluster); status != want {
			t.Errorf("on a cluster: exit status %d, want %d\n%s", status, want, output)
		}
	}
}

func TestSnapshotsWithCustomWorkloadsEqualTheirManifests(t *testing.T) {
	manifests := registryOnlyMesh + workerKinds["ScaledJob"](withEnv("URL", "https://api.pay.io"))
	file, saved := manifestFile(t, manifests), filepath.Join(t.TempDir(), "mesh.snap")
	for _, args := range [][]string{{"snapshot", "-f", file, "-o", saved}, {"diff", saved, file}, {"diff", file, saved}} {
		if status, stdout, stderr := run(t, args...); status != 0 {
			t.Errorf("%v: exit status %d\n%s%s", args, status, stdout, stderr)
		}
	}
}

// suggest sees only the repository. The request is then traced in the cluster, which also has the resources from elsewhere.
func TestSuggestKeepsDependenciesFromElsewhere(t *testing.T) {
	tcp := func(name, fields string) string {
		return meshtest.Object("Service", name, "selector: {app: db}, ports: [{name: tcp, port: 5432}]", fields)
	}
	entry := func(fields string) string { return meshtest.Object("ServiceEntry", "data/external", fields) }
	pods := meshtest.Workload{Name: "data/db", Stateful: true}.String()
	blog := meshtest.Namespaces("cms") + httpApplication("cms/blog")
	const postgres = "ports: [{name: tcp, number: 5432, protocol: TCP}]"
	traffic := filepath.Join(t.TempDir(), "traffic.csv")
	if err := os.WriteFile(traffic, []byte("source_namespace,source_workload,destination_service\nshop,web,cart.shop\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ kind, container, repository, elsewhere, url string }{
		"Knative client":   {kind: "Knative", container: withEnv("URL", "http://stock.data"), url: "http://stock.data"},
		"ScaledJob client": {kind: "ScaledJob", container: withEnv("URL", "http://stock.data"), url: "http://stock.data"},
		"attached option":  {container: "args: [-hstock.data.svc.cluster.local]", url: "http://stock.data"},
		"host only":        {container: withEnv("PGHOST", "pg-rw.data"), elsewhere: pods + tcp("data/pg-rw", ""), url: "tcp://pg-rw.data:5432"},
		"other namespace":  {container: withEnv("URL", "http://blog.cms"), elsewhere: blog, url: "http://blog.cms"},
		"alias": {
			container: withEnv("URL", "http://news"), elsewhere: blog, url: "http://news",
			repository: meshtest.Object("Service", "shop/news", "type: ExternalName, externalName: blog.cms.svc.cluster.local"),
		},
		"an operator's brokers": {
			container:  withEnv("BROKERS", "bootstrap.data:5432"),
			repository: customResource("kafka.strimzi.io/v1beta2", "Kafka", "data/main", ""),
			elsewhere:  pods + tcp("data/bootstrap", "") + tcp("data/db", "clusterIP: None"), url: "tcp://db-0.db.data:5432",
		},
		"another repository's brokers": {
			container: withEnv("BROKERS", "bootstrap.queue:5432"), url: "tcp://db-0.db.queue:5432",
			elsewhere: meshtest.Workload{Name: "queue/db", Stateful: true}.String() +
				tcp("queue/bootstrap", "") + tcp("queue/db", "clusterIP: None"),
		},
		"injected exporter": {
			repository: customResource("opentelemetry.io/v1alpha1", "Instrumentation", "ops/java", "exporter: {endpoint: 'http://stock.data'}"),
			url:        "http://stock.data",
		},
		"issuer": {
			container: withEnv("OIDC_ISSUER", "https://id.pay.io"), url: "https://id.pay.io",
			elsewhere: entry("hosts: [id.pay.io], resolution: DNS, ports: [{name: tls, number: 443, protocol: TLS}]"),
		},
		"ServiceEntry": {
			container: withEnv("URL", "https://api.pay.io"), url: "https://api.pay.io",
			elsewhere: entry("hosts: [api.pay.io], resolution: DNS, ports: [{name: tls, number: 443, protocol: TLS}]"),
		},
		"ServiceEntry for a port": {repository: entry("hosts: [any.example], " + postgres), url: "tcp://db.example.com:5432"},
		"ServiceEntry for a range": {
			repository: entry("hosts: [any.example], addresses: [192.0.2.0/24], " + postgres), url: "tcp://192.0.2.7:5432",
		},
		"Kubernetes API": {
			elsewhere: meshtest.Workload{Name: "default/db"}.String() + tcp("default/kubernetes", ""), url: "tcp://kubernetes.default:5432",
		},
	} {
		t.Run(name, func(t *testing.T) {
			succeed := func(args ...string) string {
				t.Helper()
				status, stdout, stderr := run(t, args...)
				if status != 0 {
					t.Fatalf("%s: exit status %d\n%s%s", args[0], status, stdout, stderr)
				}
				return stdout
			}
			repository := registryOnlyMesh + c.repository + workerKinds[cmp.Or(c.kind, "Deployment")](c.container)
			before := manifestFile(t, repository)
			sidecars := "---\n" + succeed("suggest", "-f", before, "--traffic", traffic, "--all", "-o", "yaml")
			if !strings.Contains(sidecars, "namespace: shop") {
				t.Fatalf("no Sidecar for shop:\n%s", sidecars)
			}
			after := manifestFile(t, repository+sidecars)
			succeed("diff", before, after, "--traffic", traffic, "--fail-on", "lost,unreachable,finding")
			cluster := repository + c.elsewhere + sidecars
			if trace := succeed("explain", "-f", manifestFile(t, cluster), "shop/worker", c.url); strings.Contains(trace, "REGISTRY_ONLY") {
				t.Errorf("%s\n%s", trace, sidecars)
			}
		})
	}
}

func TestSuggestSkipsANamespaceWithUnknownPods(t *testing.T) {
	database := customResource("postgresql.cnpg.io/v1", "Cluster", "data/orders", "instances: 2")
	for name, c := range map[string]struct{ repository, traffic string }{
		"chart": {repository: customResource("helm.toolkit.fluxcd.io/v2", "HelmRelease", "data/blog",
			"chart: {spec: {chart: blog, sourceRef: {kind: HelmRepository, name: charts}}}")},
		"observed": {database, "shop,web,orders-rw.data.svc.cluster.local\n"},
		"routed": {repository: database + meshtest.Object("VirtualService", "data/orders",
			"hosts: [orders-rw], http: [{route: [{destination: {host: orders-rw}}]}]")},
	} {
		repository, traffic := registryOnlyMesh+c.repository, filepath.Join(t.TempDir(), "traffic.csv")
		if err := os.WriteFile(traffic, []byte("shop,web,cart.shop\n"+c.traffic), 0o600); err != nil {
			t.Fatal(err)
		}
		_, sidecars, notes := run(t, "suggest", "-f", manifestFile(t, repository), "--traffic", traffic, "--all", "-o", "yaml")
		if !strings.Contains(sidecars, "namespace: shop") || strings.Contains(sidecars, "namespace: data") {
			t.Errorf("%s: want a Sidecar for shop, but none for data:\n%s%s", name, sidecars, notes)
		}
		if status, output := diffManifests(t, repository, repository+"---\n"+sidecars, "--traffic", traffic); status != 0 {
			t.Errorf("%s: diff exits with %d:\n%s", name, status, output)
		}
	}
}
