package overlay

import (
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// What is restored of a row has what the row has: compacted again, it gives the
// same row.

func typeOf(apiVersion, kind string) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: apiVersion, Kind: kind}
}

func objectMeta(m *snapshot.Meta) metav1.ObjectMeta {
	out := metav1.ObjectMeta{Namespace: m.Namespace, Name: m.Name, Labels: m.Labels, Annotations: m.Annotations}
	if m.Created != 0 {
		out.CreationTimestamp = metav1.Unix(m.Created, 0)
	}
	return out
}

func restoreService(row *snapshot.Config[*corev1.ServiceSpec]) *corev1.Service {
	return &corev1.Service{TypeMeta: typeOf("v1", "Service"), ObjectMeta: objectMeta(&row.Meta), Spec: *row.Spec.DeepCopy()}
}

// restoreRouting supports the kinds that determine what istiod deploys.
func restoreRouting(row *snapshot.Routing) runtime.Object {
	kind, _, _ := strings.Cut(row.Kind, ".")
	typeMeta, meta := typeOf(gatewayv1.GroupVersion.String(), kind), objectMeta(&row.Meta)
	switch spec := row.Spec.(type) {
	case *gatewayv1.GatewayClassSpec:
		return &gatewayv1.GatewayClass{TypeMeta: typeMeta, ObjectMeta: meta, Spec: *spec.DeepCopy()}
	case *gatewayv1.GatewaySpec:
		return &gatewayv1.Gateway{TypeMeta: typeMeta, ObjectMeta: meta, Spec: *spec.DeepCopy()}
	case *gatewayv1.HTTPRouteSpec:
		return &gatewayv1.HTTPRoute{TypeMeta: typeMeta, ObjectMeta: meta, Spec: *spec.DeepCopy()}
	case *gatewayv1.ListenerSetSpec:
		return &gatewayv1.ListenerSet{TypeMeta: typeMeta, ObjectMeta: meta, Spec: *spec.DeepCopy()}
	}
	return nil
}

func restoreIstiod(row *snapshot.Istiod) *appsv1.Deployment {
	d := &appsv1.Deployment{TypeMeta: typeOf("apps/v1", "Deployment"), ObjectMeta: objectMeta(&row.Meta)}
	replicas := int32(row.Replicas)
	d.Spec.Replicas = &replicas
	d.Spec.Template.Labels = row.PodLabels
	d.Spec.Template.Spec.Containers = []corev1.Container{{
		Name: "discovery", Image: row.Image, Args: row.Args, Env: restoreEnv(row.Env), Resources: row.Resources,
	}}
	if row.MaxSurge != "" {
		surge, unavailable := intstr.Parse(row.MaxSurge), intstr.Parse(row.MaxUnavailable)
		d.Spec.Strategy.RollingUpdate = &appsv1.RollingUpdateDeployment{MaxSurge: &surge, MaxUnavailable: &unavailable}
	}
	return d
}

func restoreWebhook(row *snapshot.Webhook) *admissionv1.MutatingWebhookConfiguration {
	w := &admissionv1.MutatingWebhookConfiguration{
		TypeMeta: typeOf("admissionregistration.k8s.io/v1", "MutatingWebhookConfiguration"), ObjectMeta: objectMeta(&row.Meta),
	}
	for i := range row.Webhooks {
		r := &row.Webhooks[i]
		h := admissionv1.MutatingWebhook{Name: r.Name, NamespaceSelector: r.NamespaceSelector, ObjectSelector: r.ObjectSelector}
		if r.ServiceNamespace != "" || r.ServiceName != "" {
			h.ClientConfig.Service = &admissionv1.ServiceReference{Namespace: r.ServiceNamespace, Name: r.ServiceName}
		}
		w.Webhooks = append(w.Webhooks, h)
	}
	return w
}

func restorePod(row *snapshot.Pod) *corev1.Pod {
	p := &corev1.Pod{TypeMeta: typeOf("v1", "Pod"), ObjectMeta: objectMeta(&row.Meta)}
	if row.Owner != (snapshot.OwnerRef{}) {
		controls := true
		p.OwnerReferences = []metav1.OwnerReference{{Kind: row.Owner.Kind, Name: row.Owner.Name, Controller: &controls}}
	}
	if row.Generated {
		p.GenerateName = row.Name[:strings.LastIndexByte(row.Name, '-')+1]
	}
	if row.Terminating {
		now := metav1.Unix(1, 0)
		p.DeletionTimestamp = &now
	}
	p.Spec.NodeName, p.Spec.ServiceAccountName, p.Spec.HostNetwork = row.Node, row.ServiceAccount, row.HostNetwork
	p.Spec.Hostname, p.Spec.Subdomain = row.Hostname, row.Subdomain
	p.Status = restoreStatus(row)
	for _, port := range row.Ports {
		k := containerOf(p, port.Container)
		k.Ports = append(k.Ports, corev1.ContainerPort{Name: port.Name, ContainerPort: int32(port.Port), Protocol: corev1.Protocol(port.Protocol)})
	}
	return p
}

// restoreEndpoint is like restorePod, and adds the port that injection declares, which a Service can target by name.
func restoreEndpoint(row *snapshot.Pod) *corev1.Pod {
	p := restorePod(row)
	isMetrics := func(port snapshot.ContainerPort) bool { return port.Name == snapshot.EnvoyMetricsPortName }
	if row.InjectedPort(snapshot.EnvoyMetricsPortName) != 0 && !slices.ContainsFunc(row.Ports, isMetrics) {
		proxy := containerOf(p, "istio-proxy")
		proxy.Ports = append(proxy.Ports, corev1.ContainerPort{Name: snapshot.EnvoyMetricsPortName, ContainerPort: snapshot.EnvoyMetricsPort})
	}
	return p
}

func restoreStatus(row *snapshot.Pod) corev1.PodStatus {
	s := corev1.PodStatus{Phase: corev1.PodPhase(row.Phase)}
	if row.Ready {
		s.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	}
	for i, ip := range row.IPs {
		if i == 0 {
			s.PodIP = ip
		}
		s.PodIPs = append(s.PodIPs, corev1.PodIP{IP: ip})
	}
	return s
}

func containerOf(p *corev1.Pod, name string) *corev1.Container {
	for i := range p.Spec.Containers {
		if p.Spec.Containers[i].Name == name {
			return &p.Spec.Containers[i]
		}
	}
	p.Spec.Containers = append(p.Spec.Containers, corev1.Container{Name: name})
	return &p.Spec.Containers[len(p.Spec.Containers)-1]
}

func restoreEnv(env []snapshot.EnvVar) []corev1.EnvVar {
	var out []corev1.EnvVar
	for _, e := range env {
		out = append(out, corev1.EnvVar{Name: e.Name, Value: e.Value})
	}
	return out
}
