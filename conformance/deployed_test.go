package conformance_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"
	gateway "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	"istio.io/istio/pilot/pkg/config/kube/gatewaycommon"
	"istio.io/istio/pilot/pkg/model"
	"istio.io/istio/pkg/config/mesh"
	"istio.io/istio/pkg/config/mesh/meshwatcher"
	"istio.io/istio/pkg/config/schema/gvr"
	"istio.io/istio/pkg/kube"
	"istio.io/istio/pkg/kube/inject"
	"istio.io/istio/pkg/kube/kclient"
	"istio.io/istio/pkg/kube/kclient/clienttest"
	"istio.io/istio/pkg/revisions"
	"istio.io/istio/pkg/test"
)

// TestDeployed: what the plugin makes for Gateways of the Gateway API that files have
// is what istiod's own controller makes.
func TestDeployed(t *testing.T) {
	if testing.Short() {
		t.Skip("runs Istio's controller")
	}
	plugin := "../bin/kubectl-mesh_audit"
	if _, err := os.Stat(plugin); err != nil {
		t.Skip("no plugin is built: make build")
	}
	completed, err := exec.Command(plugin, "complete", "-q", "--istio-version", "1.31.0", "-f", "testdata/gateways.yaml").Output()
	if err != nil {
		t.Fatal(err)
	}
	var gateways []*gateway.Gateway
	var sets []*gateway.ListenerSet
	var others []runtime.Object
	ours := map[string]any{}
	for text := range strings.SplitSeq(string(completed), "\n---\n") {
		text = strings.TrimPrefix(text, "---\n")
		var head struct{ Kind string }
		read(t, text, &head)
		switch head.Kind {
		case "Gateway":
			gateways = append(gateways, read(t, text, &gateway.Gateway{}))
		case "ListenerSet":
			sets = append(sets, read(t, text, &gateway.ListenerSet{}))
		case "Namespace":
			others = append(others, read(t, text, &corev1.Namespace{}))
		case "ConfigMap":
			others = append(others, read(t, text, &corev1.ConfigMap{}))
		case "Deployment":
			d := read(t, text, &appsv1.Deployment{})
			ours["Deployment "+d.Name] = ofDeployment(d)
		case "Service":
			s := read(t, text, &corev1.Service{})
			ours["Service "+s.Name] = ofService(s)
		}
	}
	theirs := deployedByIstio(t, gateways, sets, others)
	if len(theirs) != 2*len(gateways) || len(ours) != len(theirs) {
		t.Errorf("%d objects, istiod makes %d for %d Gateways", len(ours), len(theirs), len(gateways))
	}
	for name, want := range theirs {
		if !reflect.DeepEqual(ours[name], want) {
			t.Errorf("%s (-want +have):\n%s", name, cmp.Diff(want, ours[name]))
		}
	}
}

func read[T any](t *testing.T, text string, into *T) *T {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), into); err != nil {
		t.Fatalf("%s\n%s", err, text)
	}
	return into
}

// ofService is what istiod reads of a Service.
func ofService(s *corev1.Service) map[string]any {
	var ports []string
	for _, p := range s.Spec.Ports {
		ports = append(ports, fmt.Sprintf("%s %d %s %s", p.Name, p.Port, p.Protocol, *p.AppProtocol))
	}
	return map[string]any{"labels": s.Labels, "annotations": written(s.Annotations), "selector": s.Spec.Selector, "type": s.Spec.Type, "ports": ports}
}

// ofDeployment is what istiod learns from the pods of a Deployment.
func ofDeployment(d *appsv1.Deployment) map[string]any {
	pod := &d.Spec.Template
	proxy := pod.Spec.Containers[0]
	env := map[string]string{}
	for _, e := range proxy.Env {
		if strings.HasPrefix(e.Name, "ISTIO_META_") && e.Value != "" && e.Value != "[]" {
			env[e.Name] = e.Value
		}
	}
	delete(env, "ISTIO_META_OWNER") // has no effect on what is sent
	replicas := int32(1)
	if d.Spec.Replicas != nil {
		replicas = *d.Spec.Replicas
	}
	return map[string]any{
		"labels": d.Labels, "selector": d.Spec.Selector.MatchLabels, "pod": pod.Labels, "annotations": written(pod.Annotations),
		"account": pod.Spec.ServiceAccountName, "role": proxy.Args[:2], "env": env, "replicas": replicas, "ports": proxy.Ports,
		"milliCPULimit": proxy.Resources.Limits.Cpu().MilliValue(), "memoryLimit": proxy.Resources.Limits.Memory().Value(),
	}
}

// written returns the annotations, except the two in which the plugin records its assumptions.
func written(annotations map[string]string) map[string]string {
	out := map[string]string{}
	for k, v := range annotations {
		if k != "mesh-audit/assumed" && k != "mesh-audit/proxy-limits" {
			out[k] = v
		}
	}
	return out
}

// deployedByIstio runs istiod's controller on Gateways and returns the Deployments and
// Services that it applies.
func deployedByIstio(t *testing.T, gateways []*gateway.Gateway, sets []*gateway.ListenerSet, others []runtime.Object) map[string]any {
	t.Helper()
	client := kube.NewFakeClient(others...)
	var mu sync.Mutex
	made := map[string]any{}
	client.Dynamic().(*dynamicfake.FakeDynamicClient).PrependReactor("patch", "*", func(action clienttesting.Action) (bool, runtime.Object, error) {
		patch := action.(clienttesting.PatchAction)
		mu.Lock()
		defer mu.Unlock()
		switch patch.GetResource() {
		case gvr.Deployment:
			made["Deployment "+patch.GetName()] = ofDeployment(read(t, string(patch.GetPatch()), &appsv1.Deployment{}))
		case gvr.Service:
			made["Service "+patch.GetName()] = ofService(read(t, string(patch.GetPatch()), &corev1.Service{}))
		}
		return true, nil, nil
	})
	clienttest.MakeCRD(t, client, gvr.ListenerSet)
	for _, g := range gateways {
		kclient.NewWriteClient[*gateway.Gateway](client).Create(g)
	}
	for _, s := range sets {
		kclient.NewWriteClient[*gateway.ListenerSet](client).Create(s)
	}
	env := model.NewEnvironment()
	env.Watcher = meshwatcher.NewTestWatcher(mesh.DefaultMeshConfig())
	env.PushContext().ProxyConfigs = model.GetProxyConfigs(model.NewFakeStore(), mesh.DefaultMeshConfig())
	env.PushContext().InitDone.Store(true)
	stop := test.NewStop(t)
	tags := revisions.NewTagWatcher(client, "", "istio-system")
	go tags.Run(stop)
	controller := gatewaycommon.NewDeploymentController(client, "Kubernetes", env, injection(t), func(func()) {}, tags, "", "istio-system")
	client.RunAndWait(stop)
	go controller.Run(stop)
	for range 200 { // a Gateway has at most two objects that are compared
		mu.Lock()
		n := len(made)
		mu.Unlock()
		if n == 2*len(gateways) {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	mu.Lock()
	defer mu.Unlock()
	return made
}

// injection is istiod's configuration of what it makes, from the chart in the module.
func injection(t *testing.T) func() inject.WebhookConfig {
	t.Helper()
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "istio.io/istio").Output()
	if err != nil {
		t.Fatal(err)
	}
	chart := filepath.Join(string(bytes.TrimSpace(dir)), "manifests/charts/istio-control/istio-discovery")
	text, err := os.ReadFile(filepath.Join(chart, "files/kube-gateway.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	templates, err := inject.ParseTemplates(map[string]string{"kube-gateway": string(text)})
	if err != nil {
		t.Fatal(err)
	}
	var defaults struct {
		Values struct {
			Global struct {
				Proxy struct{ Resources json.RawMessage }
			}
		} `json:"_internal_defaults_do_not_set"`
	}
	read(t, string(must(os.ReadFile(filepath.Join(chart, "values.yaml")))), &defaults)
	values, err := inject.NewValuesConfig(fmt.Sprintf("global: {hub: h, tag: t, proxy: {clusterDomain: cluster.local, resources: %s}}",
		defaults.Values.Global.Proxy.Resources))
	if err != nil {
		t.Fatal(err)
	}
	return func() inject.WebhookConfig {
		return inject.WebhookConfig{Templates: templates, Values: values, MeshConfig: mesh.DefaultMeshConfig()}
	}
}
