package e2e

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
)

const (
	revisionKey = "istio.io/rev"
	dnsCapture  = "ISTIO_META_DNS_CAPTURE"
	secretTTL   = "SECRET_TTL" // the lifetime of a proxy's certificates, which affects no request
)

// revisionCluster is a cluster in which Helm installs Istio's charts, and each revision has a running istiod.
// The API server calls istiod's webhooks through their Services, with the certificates that istiod itself publishes.
type revisionCluster struct {
	*deployment
	network *podNetwork
	istiods map[string]*istiod // by revision
	dir     string             // the working directory of commands; go test -artifacts keeps it
	env     []string
}

func startRevisionCluster(t *testing.T) *revisionCluster {
	network := startPodNetwork(t)
	c, err := startCluster(t.TempDir(), anyAccount, network.flag)
	must(t, err)
	t.Cleanup(c.stop)
	startControllers(t, c)
	istio, err := moduleDir("istio.io/istio")
	must(t, err)
	r := &revisionCluster{
		deployment: &deployment{T: t, cluster: c}, network: network, istiods: map[string]*istiod{}, dir: t.ArtifactDir(),
		env: append(command(t, c.kubeconfig).Env, "CHARTS="+filepath.Join(istio, "manifests", "charts")),
	}
	r.run(`kubectl delete -f "$CHARTS/base/files/crd-all.gen.yaml"`) // the base chart must own them
	// From Kubernetes 1.33, istiod injects native sidecars.
	r.run(`kubectl patch node node-a node-b --subresource=status -p '{"status": {"nodeInfo": {"kubeletVersion": "v1.34.0"}}}'`)
	return r
}

func (r *revisionCluster) try(script string) outcome {
	cmd := exec.CommandContext(r.Context(), "bash", "-o", "pipefail", "-ec", script)
	cmd.Dir = r.dir
	cmd.Env = r.env
	return finish(r.T, cmd)
}

// run returns the output of a script that must succeed.
func (r *revisionCluster) run(script string) string {
	r.Helper()
	o := r.try(script)
	if o.status != 0 {
		r.Fatalf("$ %s\nexit code %d\n%s%s", script, o.status, o.stderr, o.stdout)
	}
	return o.stdout
}

// poll retries a cheap check until it passes.
func (r *revisionCluster) poll(check func(context.Context) error) {
	r.Helper()
	deadline := time.Now().Add(3 * time.Minute)
	for err := check(r.Context()); err != nil; err = check(r.Context()) {
		if time.Now().After(deadline) {
			r.Fatal(err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// startRevision runs the istiod of an installed chart, with the environment of its Deployment.
func (r *revisionCluster) startRevision(revision string) {
	name := "istiod-" + revision
	workload, err := r.kube.AppsV1().Deployments("istio-system").Get(r.Context(), name, metav1.GetOptions{})
	must(r.T, err)
	// The webhook names have istiod's defaults, which turn on the controllers that publish its certificate.
	env := []string{
		"POD_NAME=" + name, "INJECTION_WEBHOOK_CONFIG_NAME=istio-sidecar-injector", "VALIDATION_WEBHOOK_CONFIG_NAME=istio-istio-system",
	}
	for _, variable := range workload.Spec.Template.Spec.Containers[0].Env {
		if variable.ValueFrom == nil && variable.Name != "KUBECONFIG" {
			env = append(env, variable.Name+"="+variable.Value)
		}
	}
	r.istiods[revision] = startIstiod(r.T, r.cluster, env...)
	service, err := r.kube.CoreV1().Services("istio-system").Get(r.Context(), name, metav1.GetOptions{})
	must(r.T, err)
	r.network.route(service.Spec.ClusterIP+":443", r.istiods[revision].https)
	r.poll(r.validatorsReady)
	r.settle()
}

// validatorsReady relies on istiod, which sets the failure policy Fail after its validator has rejected a test resource.
func (r *revisionCluster) validatorsReady(ctx context.Context) error {
	validators, err := r.kube.AdmissionregistrationV1().ValidatingWebhookConfigurations().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, validator := range validators.Items {
		if *validator.Webhooks[0].FailurePolicy != "Fail" {
			return fmt.Errorf("istiod has not enabled the webhook %s", validator.Name)
		}
	}
	return nil
}

// injection is the part of an injected proxy that the test varies.
type injection struct {
	revision, dnsCapture, secretTTL string
}

func injectionOf(pod *corev1.Pod) injection {
	env := map[string]string{}
	for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if container.Name == "istio-proxy" {
			for _, variable := range container.Env {
				env[variable.Name] = variable.Value
			}
		}
	}
	return injection{revision: pod.Annotations[revisionKey], dnsCapture: env[dnsCapture], secretTTL: env[secretTTL]}
}

// awaitInjector waits until the API server and istiod have seen an edit, so that new pods in shop get a certain proxy.
func (r *revisionCluster) awaitInjector(want injection) {
	r.Helper()
	probe := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "probe"},
		Spec:       corev1.PodSpec{ServiceAccountName: "probe", Containers: []corev1.Container{{Name: "app", Image: "example.com/probe:1"}}},
	}
	r.poll(func(ctx context.Context) error {
		pod, err := r.kube.CoreV1().Pods("shop").Create(ctx, probe, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if err != nil {
			return err
		}
		if got := injectionOf(pod); got != want {
			return fmt.Errorf("a new pod gets the proxy %+v, want %+v", got, want)
		}
		return nil
	})
}

// restart replaces all pods that have a proxy. Those in shop must get a certain proxy, and the gateway its revision.
func (r *revisionCluster) restart(want injection) {
	r.Helper()
	r.awaitInjector(want)
	r.run("kubectl rollout restart deployment -n shop && kubectl rollout restart deployment -n edge")
	r.settle()
	pods, err := r.kube.CoreV1().Pods("").List(r.Context(), metav1.ListOptions{FieldSelector: "metadata.namespace!=istio-system"})
	must(r.T, err)
	const proxies = 4 // two of web, one of cart and the gateway
	if len(pods.Items) != proxies {
		r.Fatalf("%d pods run after the restart, want %d", len(pods.Items), proxies)
	}
	for _, pod := range pods.Items {
		got := injectionOf(&pod)
		if got.revision != want.revision || pod.Namespace == "shop" && got != want {
			r.Fatalf("%s/%s has the proxy %+v, want %+v", pod.Namespace, pod.Name, got, want)
		}
	}
}

// settle waits until the controllers have finished, so that no snapshot shows a rollout in progress.
func (r *revisionCluster) settle() {
	r.Helper()
	r.poll(r.rolloutStatus)
	r.poll(r.endpointsCurrent)
}

// endpointsCurrent returns an error until the endpoints of each Service are exactly its pods, and are ready.
func (r *revisionCluster) endpointsCurrent(ctx context.Context) error {
	all := metav1.ListOptions{}
	services, err1 := r.kube.CoreV1().Services("").List(ctx, all)
	pods, err2 := r.kube.CoreV1().Pods("").List(ctx, all)
	endpointSlices, err3 := r.kube.DiscoveryV1().EndpointSlices("").List(ctx, all)
	err := errors.Join(err1, err2, err3)
	if err != nil {
		return err
	}
	want := sets.New[string]()
	for _, service := range services.Items {
		selector := labels.SelectorFromSet(service.Spec.Selector)
		for _, pod := range pods.Items {
			if pod.Namespace == service.Namespace && selector.Matches(labels.Set(pod.Labels)) {
				want.Insert(service.Name + " " + pod.Name + " ready=true")
			}
		}
	}
	got := sets.New[string]()
	for _, slice := range endpointSlices.Items {
		service := slice.Labels[discoveryv1.LabelServiceName]
		for _, endpoint := range slice.Endpoints {
			if endpoint.TargetRef != nil {
				got.Insert(fmt.Sprintf("%s %s ready=%t", service, endpoint.TargetRef.Name, *endpoint.Conditions.Ready))
			}
		}
	}
	if !got.Equal(want) {
		return fmt.Errorf("the endpoints are %q, want %q", sets.List(got), sets.List(want))
	}
	return nil
}
