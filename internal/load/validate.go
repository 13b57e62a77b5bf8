package load

import (
	"fmt"
	"net/netip"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	istiovalidation "github.com/mesh-audit/mesh-audit/internal/resource/validation"
)

// Refused is what the API server would refuse of an object; empty: nothing that is
// known.
func Refused(obj runtime.Object) string {
	if p := validate(obj); p != nil {
		return p.text
	}
	return ""
}

// validate refuses what the API server and Istio's webhook would refuse, as far
// as the model reads it: such an object cannot be in the cluster that the input
// stands for.
func validate(obj runtime.Object) *problem {
	m, ok := obj.(metav1.Object)
	if !ok {
		return problemf(0, "the resource has no metadata")
	}
	if obj.GetObjectKind().GroupVersionKind().GroupKind() == istioOperator { // never sent to the API server
		return nil
	}
	if p := validateMeta(obj, m); p != nil {
		return p
	}
	switch o := obj.(type) {
	case *corev1.Service:
		return validateService(&o.Spec)
	case *discoveryv1.EndpointSlice:
		return validateSlice(o)
	case *corev1.ConfigMap:
		if p := validateInjectorValues(o); p != nil {
			return p
		}
	case *corev1.Pod:
		return validatePod(o)
	case *appsv1.Deployment:
		return validateWorkload(o.Spec.Replicas, "replicas", &o.Spec.Template)
	case *appsv1.StatefulSet:
		return validateWorkload(o.Spec.Replicas, "replicas", &o.Spec.Template)
	case *appsv1.ReplicaSet:
		return validateWorkload(o.Spec.Replicas, "replicas", &o.Spec.Template)
	case *appsv1.DaemonSet:
		return validateWorkload(nil, "", &o.Spec.Template)
	case *batchv1.Job:
		return validateWorkload(o.Spec.Parallelism, "parallelism", &o.Spec.Template)
	case *networkingv1.Ingress:
		return validateIngress(&o.Spec)
	case *networkingv1.NetworkPolicy:
		return validateNetworkPolicy(&o.Spec)
	case *networkingv1.IngressClass:
		if o.Spec.Controller == "" {
			return problemf(0, "spec.controller is missing")
		}
	case *unstructured.Unstructured: // the kinds that are kept as they are written
		if o.GetKind() != "ScaledObject" {
			return nil
		}
		if err := snapshot.ValidateScaledObject(o); err != nil {
			return problemf(0, "%s", err)
		}
	case *policyv1.PodDisruptionBudget:
		return validateBudget(&o.Spec)
	case *autoscalingv1.HorizontalPodAutoscaler:
		return validateAutoscaler(o.Spec.MinReplicas, o.Spec.MaxReplicas, o.Spec.ScaleTargetRef.Name)
	case *autoscalingv2.HorizontalPodAutoscaler:
		return validateAutoscaler(o.Spec.MinReplicas, o.Spec.MaxReplicas, o.Spec.ScaleTargetRef.Name)
	}
	for _, refused := range istiovalidation.Object(obj) {
		if refused.SinceMinor == 0 && refused.BeforeMinor == 0 { // package install checks the others when the Istio version is known
			return problemf(0, "%s", refused)
		}
	}
	return nil
}

// isStored reports whether an object was exported from a cluster. Validation may not have been enforced when it was created.
func isStored(obj runtime.Object) bool {
	m, ok := obj.(metav1.Object)
	return ok && m.GetUID() != "" && m.GetResourceVersion() != ""
}

func validateMeta(obj runtime.Object, m metav1.Object) *problem {
	check := validation.IsDNS1123Subdomain
	switch obj.(type) {
	case *corev1.Namespace:
		check = validation.IsDNS1123Label
	case *corev1.Service:
		check = validation.IsDNS1123Label // Kubernetes before 1.34 also wants a letter first
	}
	if name := m.GetName(); !plainLabel(name) {
		if errs := check(name); len(errs) > 0 {
			return problemf(0, "metadata.name %q: %s", name, errs[0])
		}
	}
	if ns := m.GetNamespace(); ns != "" && !plainLabel(ns) {
		if errs := validation.IsDNS1123Label(ns); len(errs) > 0 {
			return problemf(0, "metadata.namespace %q: %s", ns, errs[0])
		}
	}
	labels := m.GetLabels()
	if plainLabels(labels) {
		return nil
	}
	for _, k := range sortedKeys(labels) {
		if errs := validation.IsQualifiedName(k); len(errs) > 0 {
			return problemf(0, "metadata.labels: key %q: %s", k, errs[0])
		}
		if errs := validation.IsValidLabelValue(labels[k]); len(errs) > 0 {
			return problemf(0, "metadata.labels.%s: value %q: %s", k, labels[k], errs[0])
		}
	}
	return nil
}

func portRange(port int32, field string) *problem {
	if port < 1 || port > 65535 {
		return problemf(0, "%s: port %d is not between 1 and 65535", field, port)
	}
	return nil
}

func protocol(p corev1.Protocol, field string) *problem {
	switch p {
	case "", corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP:
		return nil
	}
	return problemf(0, "%s: %q is not one of TCP, UDP, SCTP", field, p)
}

func validateService(s *corev1.ServiceSpec) *problem {
	switch s.Type {
	case "", corev1.ServiceTypeClusterIP, corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer:
	case corev1.ServiceTypeExternalName:
		if s.ExternalName == "" {
			return problemf(0, "spec.externalName is missing")
		}
	default:
		return problemf(0, "spec.type: %q is not one of ClusterIP, NodePort, LoadBalancer, ExternalName", s.Type)
	}
	if len(s.Ports) == 0 && s.ClusterIP != corev1.ClusterIPNone && s.Type != corev1.ServiceTypeExternalName {
		return problemf(0, "spec.ports is missing")
	}
	for i, ip := range append([]string{s.ClusterIP}, s.ClusterIPs...) {
		if ip == "" || ip == corev1.ClusterIPNone {
			continue
		}
		if _, err := netip.ParseAddr(ip); err != nil {
			field := "spec.clusterIP"
			if i > 0 {
				field = fmt.Sprintf("spec.clusterIPs[%d]", i-1)
			}
			return problemf(0, "%s: %q is not an IP address", field, ip)
		}
	}
	return validateServicePorts(s.Ports)
}

func validateServicePorts(ports []corev1.ServicePort) *problem {
	type number struct {
		protocol corev1.Protocol
		port     int32
	}
	names, numbers := map[string]bool{}, map[number]bool{}
	for i := range ports {
		p := &ports[i]
		field := fmt.Sprintf("spec.ports[%d]", i)
		if e := portRange(p.Port, field+".port"); e != nil {
			return e
		}
		if e := protocol(p.Protocol, field+".protocol"); e != nil {
			return e
		}
		if e := targetPort(p.TargetPort, field+".targetPort"); e != nil {
			return e
		}
		if p.Name == "" && len(ports) > 1 {
			return problemf(0, "%s.name is missing; it is required when a Service has multiple ports", field)
		}
		if p.Name != "" {
			if errs := validation.IsDNS1123Label(p.Name); len(errs) > 0 {
				return problemf(0, "%s.name %q: %s", field, p.Name, errs[0])
			}
		}
		n := number{p.Protocol, p.Port}
		if n.protocol == "" {
			n.protocol = corev1.ProtocolTCP
		}
		if names[p.Name] || numbers[n] {
			return problemf(0, "%s: another port has the same name or number", field)
		}
		names[p.Name], numbers[n] = true, true
	}
	return nil
}

func targetPort(p intstr.IntOrString, field string) *problem {
	switch {
	case p.Type == intstr.Int && p.IntVal != 0:
		return portRange(p.IntVal, field)
	case p.Type == intstr.String && p.StrVal != "":
		if errs := validation.IsValidPortName(p.StrVal); len(errs) > 0 {
			return problemf(0, "%s %q: %s", field, p.StrVal, errs[0])
		}
	}
	return nil
}

func validateSlice(s *discoveryv1.EndpointSlice) *problem {
	switch s.AddressType {
	case discoveryv1.AddressTypeIPv4, discoveryv1.AddressTypeIPv6, discoveryv1.AddressTypeFQDN:
	default:
		return problemf(0, "addressType: %q is not one of IPv4, IPv6, FQDN", s.AddressType)
	}
	for i, p := range s.Ports {
		field := fmt.Sprintf("ports[%d]", i)
		if p.Port != nil {
			if e := portRange(*p.Port, field+".port"); e != nil {
				return e
			}
		}
		if p.Protocol != nil {
			if e := protocol(*p.Protocol, field+".protocol"); e != nil {
				return e
			}
		}
	}
	for i := range s.Endpoints {
		if len(s.Endpoints[i].Addresses) == 0 {
			return problemf(0, "endpoints[%d].addresses is missing", i)
		}
		for j, a := range s.Endpoints[i].Addresses {
			if !addressOf(s.AddressType, a) {
				return problemf(0, "endpoints[%d].addresses[%d]: %q is not an address of type %s", i, j, a, s.AddressType)
			}
		}
	}
	return nil
}

func addressOf(t discoveryv1.AddressType, a string) bool {
	ip, err := netip.ParseAddr(a)
	switch t {
	case discoveryv1.AddressTypeIPv4:
		return err == nil && ip.Is4()
	case discoveryv1.AddressTypeIPv6:
		return err == nil && ip.Is6()
	default:
		return err != nil && len(validation.IsDNS1123Subdomain(strings.TrimSuffix(a, "."))) == 0
	}
}

func validatePod(o *corev1.Pod) *problem {
	if len(o.Spec.Containers) == 0 {
		return problemf(0, "spec.containers is missing")
	}
	for _, list := range []struct {
		field      string
		containers []corev1.Container
	}{{"spec.containers", o.Spec.Containers}, {"spec.initContainers", o.Spec.InitContainers}} {
		for i := range list.containers {
			c := &list.containers[i]
			if c.Name == "" {
				return problemf(0, "%s[%d].name is missing", list.field, i)
			}
			for j, p := range c.Ports {
				if portRange(p.ContainerPort, "") == nil && protocol(p.Protocol, "") == nil {
					continue
				}
				field := fmt.Sprintf("%s[%d].ports[%d]", list.field, i, j)
				if e := portRange(p.ContainerPort, field+".containerPort"); e != nil {
					return e
				}
				if e := protocol(p.Protocol, field+".protocol"); e != nil {
					return e
				}
			}
		}
	}
	for _, ip := range o.Status.PodIPs {
		if _, err := netip.ParseAddr(ip.IP); err != nil {
			return problemf(0, "status.podIPs: %q is not an IP address", ip.IP)
		}
	}
	if o.Status.PodIP != "" {
		if _, err := netip.ParseAddr(o.Status.PodIP); err != nil {
			return problemf(0, "status.podIP: %q is not an IP address", o.Status.PodIP)
		}
	}
	return nil
}
