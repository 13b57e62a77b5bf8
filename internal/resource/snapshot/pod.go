package snapshot

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
)

// ProxyContainerName is the name that injection gives the sidecar's container.
const ProxyContainerName = "istio-proxy"

// The container port that injection declares for Envoy's metrics (injection-template.yaml in Istio's istiod chart).
const (
	EnvoyMetricsPortName = "http-envoy-prom"
	EnvoyMetricsPort     = 15090
)

// InjectedPort returns the number of a sidecar's named port, which a synthesized pod does not list, or 0.
func (p *Pod) InjectedPort(name string) int {
	if name == EnvoyMetricsPortName && p.Proxy != nil && slices.Contains(p.Proxy.Args, "sidecar") {
		return EnvoyMetricsPort
	}
	return 0
}

// OptInInjectorAnnotation marks a synthesized pod that has only the injection annotation, if the injector's policy is "disabled".
const OptInInjectorAnnotation = "mesh-audit/opt-in-injector"

// AssumedAnnotation marks, with the value "true", an object that completion made.
// The value "status" marks a Pod manifest that only received a status.
const AssumedAnnotation = result.AssumedAnnotation

// Selects is how Services select pods: by all labels of the selector; an empty one
// selects none.
func Selects(selector, pod map[string]string) bool {
	return len(selector) > 0 && labels.ValidatedSetSelector(selector).Matches(labels.Set(pod))
}

func (b *Builder) addPod(o *corev1.Pod, src result.Source) {
	p := b.podOf(&o.ObjectMeta, &o.Spec, src)
	p.Owner = b.owner(&o.ObjectMeta)
	p.Generated = o.GenerateName != ""
	p.IPs = podIPs(&o.Status)
	p.Phase = b.intern.string(string(o.Status.Phase))
	p.Ready = podReady(&o.Status)
	p.Terminating = o.DeletionTimestamp != nil
	p.Assumed = o.Annotations[AssumedAnnotation] == "true"
	p.Mentions = b.podMentions(&p, o)
	b.snap.Pods = appendDoubling(b.snap.Pods, p)
}

// podOf keeps what the model reads of a pod, or of a template of pods, before it runs.
func (b *Builder) podOf(m *metav1.ObjectMeta, spec *corev1.PodSpec, src result.Source) Pod {
	p := Pod{
		Meta:           b.metaOf("Pod", m, src),
		Node:           b.intern.string(spec.NodeName),
		ServiceAccount: b.intern.string(spec.ServiceAccountName),
		HostNetwork:    spec.HostNetwork,
		Hostname:       strings.Clone(spec.Hostname),
		Subdomain:      b.intern.string(spec.Subdomain),
		Proxy:          b.proxyOf(spec),
		ProxyLimits:    b.proxyLimitsOf(m.Annotations, spec),
	}
	for i := range spec.Containers {
		p.Ports = b.appendPorts(p.Ports, &spec.Containers[i], false)
	}
	for i := range spec.InitContainers {
		if nativeSidecar(&spec.InitContainers[i]) {
			p.Ports = b.appendPorts(p.Ports, &spec.InitContainers[i], true)
		}
	}
	if i := slices.IndexFunc(spec.Containers, isApplication); i >= 0 && len(spec.Containers[i].Ports) == 0 {
		p.OnlyHelpersListPorts = slices.ContainsFunc(p.Ports, func(port ContainerPort) bool { return port.Container != ProxyContainerName })
	}
	b.addStartup(&p, m, spec)
	return p
}

// podIPs lists the pod's addresses, the primary one first.
func podIPs(s *corev1.PodStatus) []string {
	var ips []string
	if s.PodIP != "" {
		ips = append(ips, strings.Clone(s.PodIP))
	}
	for _, ip := range s.PodIPs {
		if ip.IP != "" && ip.IP != s.PodIP {
			ips = append(ips, strings.Clone(ip.IP))
		}
	}
	return ips
}

func podReady(s *corev1.PodStatus) bool {
	for _, c := range s.Conditions {
		if c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

func (b *Builder) owner(m *metav1.ObjectMeta) OwnerRef {
	ref := metav1.GetControllerOf(m)
	if ref == nil {
		return OwnerRef{}
	}
	return OwnerRef{Kind: b.intern.string(ref.Kind), Name: b.intern.string(ref.Name)}
}

// appendPorts adds the ports of a container in the order of istiod's FindPort:
// containers before native sidecars (pilot/pkg/serviceregistry/kube/controller/util.go).
func (b *Builder) appendPorts(ports []ContainerPort, c *corev1.Container, native bool) []ContainerPort {
	for _, p := range c.Ports {
		protocol := string(p.Protocol)
		if protocol == "" {
			protocol = string(corev1.ProtocolTCP)
		}
		ports = append(ports, ContainerPort{
			Name:          b.intern.string(p.Name),
			Port:          int(p.ContainerPort),
			Protocol:      b.intern.string(protocol),
			Container:     b.intern.string(c.Name),
			NativeSidecar: native,
		})
	}
	return ports
}

func nativeSidecar(c *corev1.Container) bool {
	return c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
}

// FindProxyContainer returns the container that runs Istio's proxy: the one
// with injection's name, else the first one with Istio's proxy image; nil if
// there is none. Init containers count, since a native sidecar is one.
func FindProxyContainer(spec *corev1.PodSpec) (proxy *corev1.Container, native bool) {
	match := func(ok func(*corev1.Container) bool) (*corev1.Container, bool) {
		for i := range spec.Containers {
			if ok(&spec.Containers[i]) {
				return &spec.Containers[i], false
			}
		}
		for i := range spec.InitContainers {
			if c := &spec.InitContainers[i]; ok(c) && nativeSidecar(c) {
				return c, true
			}
		}
		return nil, false
	}
	proxy, native = match(func(c *corev1.Container) bool { return c.Name == ProxyContainerName })
	if proxy == nil {
		proxy, native = match(func(c *corev1.Container) bool { return imageref.Name(c.Image) == "proxyv2" })
	}
	return proxy, native
}

func (b *Builder) proxyOf(spec *corev1.PodSpec) *ProxyContainer {
	c, native := FindProxyContainer(spec)
	if c == nil {
		return nil
	}
	p := &ProxyContainer{Image: b.intern.string(c.Image), Native: native, Env: b.env(append(agentEnvironment(c.Env), ztunnelAddresses(c)...))}
	args := ProxyArgs(c.Image, c.Args)
	p.Args = slices.Grow(p.Args, len(args))
	for _, a := range args {
		p.Args = append(p.Args, b.intern.string(a))
	}
	return p
}

func (b *Builder) env(env []corev1.EnvVar) []EnvVar {
	if len(env) == 0 {
		return nil
	}
	vars := make([]EnvVar, 0, len(env))
	for i := range env {
		value := env[i].Value
		if env[i].Name == "PROXY_CONFIG" {
			value = b.intern.config(value)
		}
		vars = append(vars, EnvVar{
			Name:  b.intern.string(env[i].Name),
			Value: b.intern.string(value),
			From:  b.intern.string(valueFrom(env[i].ValueFrom)),
		})
	}
	return vars
}

// valueFrom names the source of a variable's value.
func valueFrom(s *corev1.EnvVarSource) string {
	switch {
	case s == nil:
		return ""
	case s.FieldRef != nil:
		return "fieldRef " + s.FieldRef.FieldPath
	case s.ResourceFieldRef != nil:
		return "resourceFieldRef " + s.ResourceFieldRef.Resource
	case s.ConfigMapKeyRef != nil:
		return "configMapKeyRef " + s.ConfigMapKeyRef.Name + " " + s.ConfigMapKeyRef.Key
	case s.SecretKeyRef != nil:
		return "secretKeyRef " + s.SecretKeyRef.Name + " " + s.SecretKeyRef.Key
	default:
		return "unknown source"
	}
}

// Running reports that the objects are of a running cluster: there is a Pod that has its
// address from it. The files of a repository need not hold what others deploy.
func (s *Snapshot) Running() bool {
	return slices.ContainsFunc(s.Pods, func(p Pod) bool {
		assumed := p.Annotations[AssumedAnnotation]
		return !p.Assumed && (assumed == "" || assumed == AssumedReadiness) && len(p.IPs) > 0
	})
}

// AssumedReadiness is the value of AssumedAnnotation for a running pod that is assumed to become ready.
const AssumedReadiness = "readiness"

// Whole reports that the objects are all that a running cluster has: not those of one namespace, which
// is what its team may read.
func (s *Snapshot) Whole() bool { return s.Partial == "" && s.Running() && !s.ofOneNamespace() }

func (s *Snapshot) ofOneNamespace() bool {
	if slices.ContainsFunc(s.Namespaces, func(n Namespace) bool { return !n.Implied && n.Annotations[AssumedAnnotation] == "" }) {
		return false
	}
	only := ""
	for _, table := range s.Tables() {
		for m := range table.All() {
			if m.Namespace == "" || m.Annotations[AssumedAnnotation] != "" {
				continue
			}
			if only = cmp.Or(only, m.Namespace); m.Namespace != only {
				return false
			}
		}
	}
	return true
}

// IsAssumedZtunnel reports whether a pod stands for a ztunnel that the input lacks. It shows nothing about the rest of its namespace.
func (p *Pod) IsAssumedZtunnel() bool {
	return p.Assumed && p.Source.File == "" && p.Proxy != nil && slices.Contains(p.Proxy.Args, result.Ztunnel)
}
