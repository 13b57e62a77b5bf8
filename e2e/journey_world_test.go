package e2e

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/tools/clientcmd"
)

var journeyWorkloads = []string{"shop/web", "shop/cart", "billing/invoices", "ledger/books", "stock/audit", "reports/export"}

// world is everything outside the repository. To save time, one API server plays the cluster of each environment in turn.
type world struct {
	*monitoredCluster
	stores   map[metrics]string   // the address of each Prometheus
	deployed map[string]*manifest // by kind, namespace and name
	groups   []*restmapper.APIGroupResources
}

// metrics is a state of Prometheus.
type metrics int

const (
	stagingMetrics metrics = iota // shop/web does not call invoices.billing
	usualMetrics                  // the namespace reports is not scraped yet
	outageMetrics                 // both clients in shop have begun to open connections that get no response
	laterMetrics                  // in addition, reports is scraped
)

func (m metrics) samples() string {
	h := &history{}
	daily := func(series string) {
		for age := 21 * day; age >= 0; age -= day {
			h.add(series, 1, age, age)
		}
	}
	for _, workload := range journeyWorkloads {
		namespace, name, _ := strings.Cut(workload, "/")
		if namespace != "reports" || m == laterMetrics {
			daily(fmt.Sprintf(`istio_build{cluster="east",component="proxy",namespace=%q,pod="%s-5d8f7c6b9d-x2x4z"}`, namespace, name))
		}
	}
	daily(trafficSeries(httpRequests, "east", "shop/web", "cart.shop"))
	daily(trafficSeries(tcpConnections, "east", "shop/cart", "web.shop"))
	if m != stagingMetrics {
		daily(trafficSeries(httpRequests, "east", "shop/web", "invoices.billing"))
	}
	if m >= outageMetrics {
		for _, client := range []string{"web", "cart"} {
			h.samples.WriteString(strings.NewReplacer("billing", "shop", "invoice-v1", client).Replace(passthroughCounters(2*time.Hour, 0, 0)))
		}
	}
	return h.samples.String()
}

func startWorld(t *testing.T) *world {
	w := &world{monitoredCluster: startMonitoredCluster(t), stores: map[metrics]string{}}
	must(t, w.create(t.Context(), []byte("---\n{apiVersion: v1, kind: Namespace, metadata: {name: istio-system}}\n"+
		prometheusManifests+prometheusEndpoints)))
	for m := range laterMetrics + 1 {
		w.stores[m] = strings.TrimPrefix(startPrometheus(t, m.samples()), "http://")
	}
	var err error
	w.groups, err = restmapper.GetAPIGroupResources(w.kube.Discovery())
	must(t, err)
	return w
}

const prometheusPod = "192.0.2.90:9091"

func (w *world) observe(m metrics) { w.network.route(prometheusPod, w.stores[m]) }

// useContext renames the administrator's context.
func (w *world) useContext(t *testing.T, name string) {
	config, err := clientcmd.LoadFromFile(w.kubeconfig)
	must(t, err)
	config.Contexts[name] = config.Contexts[config.CurrentContext]
	config.CurrentContext = name
	must(t, clientcmd.WriteToFile(*config, w.kubeconfig))
}

func idOf(o *manifest) string { return o.GetKind() + " " + o.GetNamespace() + "/" + o.GetName() }

// reconcile stands in for Flux or Argo CD: it applies a kustomization with their tracking metadata, and prunes the rest.
// mesh-audit complete stands in for the controllers that create Pods and endpoints.
func (w *world) reconcile(t *testing.T, kustomization string, track func(*manifest)) {
	rendered := installReleases(t, kubectl(t, w.kubeconfig, "kustomize", kustomization))
	written, err := decodeAll([]byte(rendered))
	must(t, err)
	completed, err := exec.CommandContext(t.Context(), plugin(), "complete", "--settings=none", "-f", write(t, rendered)).Output()
	must(t, err)
	objects, err := decodeAll(completed)
	must(t, err)
	desired := map[string]*manifest{}
	for _, o := range objects {
		unstructured.RemoveNestedField(o.Object, "metadata", "annotations", "mesh-audit/assumed")
		isFromChart := o.GetLabels()[releaseLabel] != ""
		if !isFromChart && slices.ContainsFunc(written, func(other *manifest) bool { return idOf(other) == idOf(o) }) {
			track(o)
		}
		if o.GetKind() == "Pod" {
			must(t, unstructured.SetNestedField(o.Object, standInNode, "spec", "nodeName"))
		}
		desired[idOf(o)] = o
	}
	w.replace(t, desired)
}

// replace recreates the resources that differ, because many fields are immutable.
func (w *world) replace(t *testing.T, desired map[string]*manifest) {
	mapper := restmapper.NewDiscoveryRESTMapper(w.groups)
	var created []*manifest
	all := maps.Clone(desired)
	maps.Copy(all, w.deployed)
	for id, o := range all {
		if reflect.DeepEqual(w.deployed[id], desired[id]) {
			continue
		}
		mapping, err := mapper.RESTMapping(o.GroupVersionKind().GroupKind())
		must(t, err)
		client := w.dynamic.Resource(mapping.Resource).Namespace(o.GetNamespace())
		if o.GetKind() == "Namespace" { // no controller would finish its deletion
			_, err = client.Apply(t.Context(), o.GetName(), desired[id], metav1.ApplyOptions{FieldManager: "journey", Force: true})
			must(t, err)
			continue
		}
		if w.deployed[id] != nil {
			must(t, client.Delete(t.Context(), o.GetName(), *metav1.NewDeleteOptions(0)))
		}
		if desired[id] != nil {
			created = append(created, desired[id].DeepCopy())
		}
	}
	must(t, w.createObjects(t.Context(), created))
	w.deployed = desired
}

// list returns the deployed resources whose IDs have a prefix.
func (w *world) list(prefix string) []*manifest {
	return slices.DeleteFunc(slices.Collect(maps.Values(w.deployed)), func(o *manifest) bool { return !strings.HasPrefix(idOf(o), prefix) })
}

// logUnanswered gives the clients in shop a log with a passthrough connection to some Services, which sent nothing back.
func (w *world) logUnanswered(t *testing.T, services ...string) {
	log := time.Now().Add(-30*time.Hour).UTC().Format(time.RFC3339) + " Envoy proxy is ready\n"
	for _, service := range services {
		address, _, err := unstructured.NestedString(w.deployed["Service "+service].Object, "spec", "clusterIP")
		must(t, err)
		log += fmt.Sprintf(`%s [%[1]s] "- - -" 0 UR - - "-" 158 0 188 - "-" "-" "-" "-" "%s:9000" PassthroughCluster `+
			"10.244.0.4:46944 %[2]s:9000 10.244.0.4:46938 - -\n", time.Now().UTC().Format(time.RFC3339), address)
	}
	for _, pod := range w.list("Pod shop/") {
		w.node.logs.Store("shop/"+pod.GetName(), log)
	}
}

// layout is the way in which a repository deploys the directory apps/ENVIRONMENT.
type layout struct {
	name            string
	deployer        string // a file of testdata/journey, which becomes clusters/ENVIRONMENT/apps.yaml
	hasRemoteCharts bool
	track           func(o *manifest, deployer string)
}

var layouts = []layout{
	{name: "Flux", deployer: "flux.yaml", hasRemoteCharts: true, track: func(o *manifest, deployer string) {
		labels := map[string]string{"kustomize.toolkit.fluxcd.io/name": deployer, "kustomize.toolkit.fluxcd.io/namespace": "flux-system"}
		maps.Copy(labels, o.GetLabels())
		o.SetLabels(labels)
	}},
	{name: "Argo CD", deployer: "argocd.yaml", track: func(o *manifest, deployer string) {
		id := fmt.Sprintf("%s:%s/%s:%s/%s", deployer, o.GroupVersionKind().Group, o.GetKind(), o.GetNamespace(), o.GetName())
		annotations := map[string]string{"argocd.argoproj.io/tracking-id": id}
		maps.Copy(annotations, o.GetAnnotations())
		o.SetAnnotations(annotations)
	}},
}

func readText(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(text)
}

// files returns a repository that describes the whole mesh of two environments.
func (l layout) files(t *testing.T) map[string]string {
	template := func(name string) string { return readText(t, "testdata", "journey", name) }
	files := map[string]string{
		"apps/base/kustomization.yaml": "resources:\n- mesh.yaml\n- workloads.yaml\n", "apps/base/mesh.yaml": template("mesh.yaml"),
	}
	charts := serveChart(t)
	for _, workload := range journeyWorkloads {
		namespace, name, _ := strings.Cut(workload, "/")
		file := "workload.yaml"
		if l.hasRemoteCharts && namespace != "billing" { // a waypoint for a chart's Service would need an edit of its values
			file = "release.yaml"
		}
		files["apps/base/workloads.yaml"] += strings.ReplaceAll(forWorkload(t, file, namespace, name), "CHARTS", charts)
	}
	for _, environment := range []string{"prod", "staging"} {
		files["apps/"+environment+"/kustomization.yaml"] = "resources:\n- ../base\n"
		files["clusters/"+environment+"/apps.yaml"] = strings.ReplaceAll(template(l.deployer), "ENVIRONMENT", environment)
	}
	return files
}
