package e2e

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

// startControllers runs kube-controller-manager, and two simulated nodes on which every pod starts immediately.
func startControllers(t *testing.T, c *cluster) {
	t.Helper()
	for _, name := range []string{"node-a", "node-b"} {
		meta := metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelOSStable: "linux"}}
		created, err := c.kube.CoreV1().Nodes().Create(t.Context(), &corev1.Node{ObjectMeta: meta}, metav1.CreateOptions{})
		must(t, err)
		created.Spec.Taints = nil // admission marks a new Node as not ready
		_, err = c.kube.CoreV1().Nodes().Update(t.Context(), created, metav1.UpdateOptions{})
		must(t, err)
	}
	manager := exec.CommandContext(t.Context(), bin("kube-controller-manager"), "--kubeconfig", c.kubeconfig,
		"--secure-port=0", "--leader-elect=false", "--kube-api-qps=500", "--kube-api-burst=500",
		"--controllers=deployment,replicaset,statefulset,daemonset,job,endpointslice,endpointslicemirroring,garbagecollector")
	var output bytes.Buffer
	manager.Stderr = &output
	must(t, manager.Start())
	var running sync.WaitGroup
	running.Go(func() {
		if err := manager.Wait(); t.Context().Err() == nil {
			t.Errorf("kube-controller-manager ended: %v\n%s", err, &output)
		}
	})
	runner := &podRunner{cluster: c, address: netip.MustParseAddr("10.8.0.1")}
	running.Go(func() { wait.UntilWithContext(t.Context(), runner.run, 100*time.Millisecond) })
	t.Cleanup(running.Wait)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// podRunner stands in for the scheduler, the kubelets and Istio's CNI plugin.
type podRunner struct {
	*cluster
	address netip.Addr
}

// run returns after an error. The next watch begins with the existing pods, so it retries.
func (r *podRunner) run(ctx context.Context) {
	events, err := r.kube.CoreV1().Pods("").Watch(ctx, metav1.ListOptions{})
	if err != nil {
		return
	}
	defer events.Stop()
	for event := range events.ResultChan() {
		if pod, ok := event.Object.(*corev1.Pod); !ok || event.Type != "DELETED" && r.advance(ctx, pod) != nil {
			return
		}
	}
}

func (r *podRunner) advance(ctx context.Context, pod *corev1.Pod) error {
	pods := r.kube.CoreV1().Pods(pod.Namespace)
	switch {
	case pod.DeletionTimestamp != nil && *pod.DeletionGracePeriodSeconds > 0:
		return pods.Delete(ctx, pod.Name, *metav1.NewDeleteOptions(0))
	case pod.DeletionTimestamp != nil || pod.Status.PodIP != "":
		return nil
	case pod.Spec.NodeName == "":
		target := corev1.ObjectReference{Name: "node-a"}
		if isOwnedBy(pod, "DaemonSet") {
			required := pod.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
			target.Name = required.NodeSelectorTerms[0].MatchFields[0].Values[0]
		}
		return pods.Bind(ctx, &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: pod.Name}, Target: target}, metav1.CreateOptions{})
	}
	namespace, err := r.kube.CoreV1().Namespaces().Get(ctx, pod.Namespace, metav1.GetOptions{})
	if err != nil {
		return err
	}
	const mode = "istio.io/dataplane-mode"
	if cmp.Or(pod.Labels[mode], namespace.Labels[mode]) == "ambient" && pod.Annotations["sidecar.istio.io/status"] == "" {
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, "ambient.istio.io/redirection", "enabled")
	}
	r.address = r.address.Next()
	pod.Status.Phase, pod.Status.PodIP = corev1.PodRunning, r.address.String()
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()}}
	_, err = pods.UpdateStatus(ctx, pod, metav1.UpdateOptions{})
	return err
}

func isOwnedBy(pod *corev1.Pod, kind string) bool {
	return slices.ContainsFunc(pod.OwnerReferences, func(ref metav1.OwnerReference) bool { return ref.Kind == kind })
}

// rolloutStatus returns an error until every workload runs exactly the pods of its current template.
func (c *cluster) rolloutStatus(ctx context.Context) error {
	apps, all := c.kube.AppsV1(), metav1.ListOptions{}
	deployments, err1 := apps.Deployments("").List(ctx, all)
	statefulSets, err2 := apps.StatefulSets("").List(ctx, all)
	daemonSets, err3 := apps.DaemonSets("").List(ctx, all)
	err := errors.Join(err1, err2, err3)
	if err != nil {
		return err
	}
	check := func(m *metav1.ObjectMeta, observed int64, counts ...int32) {
		if observed != m.Generation || slices.Min(counts) != slices.Max(counts) {
			err = fmt.Errorf("%s/%s is not rolled out: %v pods are desired, current, updated and ready", m.Namespace, m.Name, counts)
		}
	}
	for _, w := range deployments.Items {
		check(&w.ObjectMeta, w.Status.ObservedGeneration, *w.Spec.Replicas, w.Status.Replicas, w.Status.UpdatedReplicas, w.Status.ReadyReplicas)
	}
	for _, w := range statefulSets.Items {
		check(&w.ObjectMeta, w.Status.ObservedGeneration, *w.Spec.Replicas, w.Status.Replicas, w.Status.UpdatedReplicas, w.Status.ReadyReplicas)
	}
	for _, w := range daemonSets.Items {
		s := &w.Status
		check(&w.ObjectMeta, s.ObservedGeneration, s.DesiredNumberScheduled, s.CurrentNumberScheduled, s.UpdatedNumberScheduled, s.NumberReady)
	}
	return err
}
