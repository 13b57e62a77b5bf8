package complete

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// canaryWorkloads is the part of a Flagger Canary that determines its workloads and Services.
type canaryWorkloads struct {
	Spec struct {
		TargetRef load.Reference
		Service   struct {
			Name, PortName                   string
			AppProtocol, TrafficDistribution *string
			Port                             int32
			TargetPort                       intstr.IntOrString
			PortDiscovery, Headless          bool
			Apex, Canary, Primary            podMetadata
		}
	}
}

type podMetadata struct{ Labels, Annotations map[string]string }

// primaryOf returns the workload that serves between rollouts, and Flagger's three Services (flagger pkg/canary and
// pkg/router/kubernetes_default.go). The target is a Deployment or a DaemonSet, and can be nil.
func (c *completer) primaryOf(of object, canary *canaryWorkloads) []object {
	var primary object
	var selector *metav1.LabelSelector
	var pod *corev1.PodTemplateSpec
	switch w := of.(type) {
	case *appsv1.Deployment:
		d := &appsv1.Deployment{TypeMeta: w.TypeMeta, Spec: *w.Spec.DeepCopy()}
		if d.Spec.Replicas != nil && *d.Spec.Replicas == 0 { // Flagger copies only a positive number (pkg/canary/deployment_controller.go)
			d.Spec.Replicas = nil
		}
		primary, selector, pod = d, d.Spec.Selector, &d.Spec.Template
	case *appsv1.DaemonSet:
		d := &appsv1.DaemonSet{TypeMeta: w.TypeMeta, Spec: *w.Spec.DeepCopy()}
		primary, selector, pod = d, d.Spec.Selector, &d.Spec.Template
	}
	keys := []string{"app", "name", "app.kubernetes.io/name"}
	i := slices.IndexFunc(keys, func(key string) bool { return selector != nil && selector.MatchLabels[key] != "" })
	if i < 0 {
		return nil
	}
	label, own, spec := keys[i], selector.MatchLabels[keys[i]], &canary.Spec.Service
	primary.SetNamespace(of.GetNamespace())
	primary.SetName(of.GetName() + "-primary")
	selector.MatchLabels[label] = own + "-primary"
	pod.Labels = withEntries(pod.Labels, map[string]string{label: own + "-primary"})

	name := cmp.Or(spec.Name, of.GetName())
	service := func(suffix, selects string, metadata podMetadata) object {
		svc := &corev1.Service{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
			ObjectMeta: metav1.ObjectMeta{
				Name: name + suffix, Namespace: of.GetNamespace(), Annotations: metadata.Annotations,
				Labels: withEntries(metadata.Labels, map[string]string{label: name + suffix}),
			},
			Spec: corev1.ServiceSpec{
				Selector: map[string]string{label: selects}, Ports: canary.ports(&pod.Spec), TrafficDistribution: spec.TrafficDistribution,
			},
		}
		if spec.Headless {
			svc.Spec.ClusterIP = corev1.ClusterIPNone
		}
		return svc
	}
	if c.standby == nil {
		c.standby = map[target]string{}
	}
	c.standby[targetOf(load.Object{Obj: of})] = name + "-canary"
	return []object{
		primary, service("", own+"-primary", spec.Apex), service("-canary", own, spec.Canary), service("-primary", own+"-primary", spec.Primary),
	}
}

// ports returns the ports of the Canary's Services.
func (c *canaryWorkloads) ports(pod *corev1.PodSpec) []corev1.ServicePort {
	spec := &c.Spec.Service
	to := cmp.Or(spec.TargetPort, intstr.FromInt32(spec.Port))
	ports := []corev1.ServicePort{{Name: cmp.Or(spec.PortName, "http"), Port: spec.Port, TargetPort: to, AppProtocol: spec.AppProtocol}}
	for _, k := range pod.Containers {
		for i, p := range k.Ports {
			isMain := to == intstr.FromInt32(p.ContainerPort) || to == intstr.FromString(p.Name)
			if spec.PortDiscovery && !isMain && k.Name != proxyContainer && k.Name != "envoy" {
				ports = append(ports, corev1.ServicePort{
					Name: cmp.Or(p.Name, fmt.Sprintf("tcp-%s-%d", k.Name, i)), Port: p.ContainerPort, TargetPort: intstr.FromInt32(p.ContainerPort),
				})
			}
		}
	}
	return ports
}

func withEntries(base, more map[string]string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, base)
	maps.Copy(out, more)
	return out
}

// takeOver replaces the object at an index of the input, as Flagger does when it finds one with the name of its own.
// Of a Service, it replaces only the selector and the ports. An object that is stored in a cluster already shows the result.
func (c *completer) takeOver(i int, made object, provenance *snapshot.Provenance) {
	written, _ := c.read.Objects[i].Obj.(object)
	if written == nil || written.GetUID() != "" || written.GetAnnotations()[AssumedAnnotation] != "" {
		return
	}
	if svc, isService := written.(*corev1.Service); isService {
		own, _ := made.(*corev1.Service)
		svc = svc.DeepCopy()
		svc.Spec.Selector, svc.Spec.Ports, made = own.Spec.Selector, own.Spec.Ports, svc
	}
	c.read.Objects[i].Obj = made
	c.read.Objects[i].Provenance = provenance
}

// serves reports whether a Service can rely on a pod. Flagger scales a Canary's target to zero between rollouts.
// Its pods are synthesized only for the canary Service, so that requests during a rollout are checked too.
func (c *completer) serves(svc *corev1.Service, pod *corev1.Pod) bool {
	only, standby := c.standbyPods[pod]
	return !standby || only == svc.Name
}
