package complete

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyconfig"
)

// The keys that injection looks at.
const (
	labelRevision      = "istio.io/rev"
	labelNamespace     = "istio-injection"
	labelAmbient       = "istio.io/dataplane-mode"
	annotationTemplate = "inject.istio.io/templates"
	annotationConfig   = "proxy.istio.io/config"
	annotationMode     = "sidecar.istio.io/interceptionMode"
	proxyContainer     = "istio-proxy"
)

// injectIgnored are the namespaces that istiod never injects
// (Istio pkg/kube/inject/inject.go, IgnoredNamespaces).
var injectIgnored = []string{"kube-system", "kube-public", "kube-node-lease", "local-path-storage"}

// injects tells whether the webhook that istiod's chart installs selects the
// pod, and for which revision or tag: by namespace label istio-injection or
// istio.io/rev, or by the pod's own labels where the namespace has neither.
func (c *completer) injects(namespace string, template *corev1.PodTemplateSpec) (revision string, ok bool) {
	if template.Spec.HostNetwork || slices.Contains(injectIgnored, namespace) {
		return "", false
	}
	var ns map[string]string
	if n := c.namespace[namespace]; n != nil {
		ns = n.Labels
	}
	pod := template.Labels
	if injection.OptsOut(pod, template.Annotations) || ns[labelNamespace] == "disabled" {
		return "", false
	}
	if c.mesh.injectOnRequest && injection.Choice(pod, template.Annotations) != "true" && !c.injected[namespace] {
		return "", false
	}
	if rev := injection.Revision(ns); rev != "" {
		return rev, true
	}
	if _, labelled := ns[labelNamespace]; labelled {
		return "", false
	}
	if rev := pod[labelRevision]; rev != "" {
		return rev, true
	}
	return "default", injection.OptsIn(pod) || c.mesh.injectByDefault
}

// inject writes into the pod what injection would: the proxy container, its
// environment, and the labels and annotations that istiod reads back.
func (c *completer) inject(pod *corev1.Pod, workload, revision string) {
	revision = c.mesh.resolve(revision)
	config := c.mesh.settingsFor(&pod.ObjectMeta, revision)
	gateway := isGateway(pod.Annotations)
	if c.injected[pod.Namespace] && !gateway {
		c.sidecars++
	}
	set := func(m *map[string]string, key string, values ...string) {
		if *m == nil {
			*m = map[string]string{}
		}
		if (*m)[key] == "" {
			(*m)[key] = cmp.Or(values...)
		}
	}
	l := pod.Labels
	if !gateway {
		set(&pod.Labels, "security.istio.io/tlsMode", "istio")
	}
	name := cmp.Or(l["app.kubernetes.io/name"], l["app"], workload)
	if len(name) > 63 {
		name = name[:63]
	}
	set(&pod.Labels, "service.istio.io/canonical-name", strings.Trim(name, "-_."))
	set(&pod.Labels, "service.istio.io/canonical-revision", l["app.kubernetes.io/version"], l["version"], "latest")
	set(&pod.Annotations, labelRevision, revision)
	if network := cmp.Or(c.networks[revision], c.network); network != "" {
		set(&pod.Labels, labelNetwork, network)
	}

	role := "sidecar"
	if gateway {
		role = "router"
	}
	i := slices.IndexFunc(pod.Spec.Containers, func(k corev1.Container) bool { return k.Name == proxyContainer })
	if i < 0 {
		pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: proxyContainer, Resources: nativeResources(&pod.Spec)})
		i = len(pod.Spec.Containers) - 1
	}
	k := &pod.Spec.Containers[i]
	if k.Image == "" || k.Image == "auto" {
		k.Image = "docker.io/istio/proxyv2:" + c.mesh.versionOf(revision)
	}
	if len(k.Args) == 0 {
		k.Args = []string{"proxy", role, "--domain", "$(POD_NAMESPACE).svc." + c.mesh.domain}
	}
	c.environment(pod, k, config, workload, revision, gateway)
	if !gateway {
		c.setSidecarLimits(&pod.ObjectMeta, k, revision)
	}
	if !gateway && slices.Contains(k.Env, corev1.EnvVar{Name: hboneVariable, Value: "true"}) {
		set(&pod.Labels, "networking.istio.io/tunnel", "http") // AMB-9
	}
}

// environment adds the proxy's variables that change what istiod sends.
func (c *completer) environment(pod *corev1.Pod, k *corev1.Container, config *proxySettings, workload, revision string, gateway bool) {
	have := map[string]bool{}
	for _, e := range k.Env {
		have[e.Name] = true
	}
	add := func(name, value string) {
		if value != "" && !have[name] {
			have[name] = true
			k.Env = append(k.Env, corev1.EnvVar{Name: name, Value: value})
		}
	}
	field := func(name, path string) {
		if !have[name] {
			have[name] = true
			k.Env = append(k.Env, corev1.EnvVar{Name: name, ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: path}}})
		}
	}
	field("POD_NAME", "metadata.name")
	field("POD_NAMESPACE", "metadata.namespace")
	field("INSTANCE_IP", "status.podIP")
	field("SERVICE_ACCOUNT", "spec.serviceAccountName")
	if pod.Spec.NodeName != "" {
		field("ISTIO_META_NODE_NAME", "spec.nodeName")
	}
	settings := c.mesh.of(revision)
	add(proxyconfig.Variable, config.encoded)
	add("ISTIO_META_CLUSTER_ID", c.mesh.clusterOf(revision))
	add("ISTIO_META_NETWORK", pod.Labels[labelNetwork])
	if !gateway {
		add("ISTIO_META_INTERCEPTION_MODE", cmp.Or(pod.Annotations[annotationMode], config.GetInterceptionMode().String()))
	}
	add("ISTIO_META_WORKLOAD_NAME", workload)
	add("ISTIO_META_MESH_ID", cmp.Or(settings.defaults.GetMeshId(), settings.trustDomain))
	add("TRUST_DOMAIN", settings.trustDomain)
	for _, name := range slices.Sorted(maps.Keys(config.ProxyMetadata)) {
		add(name, config.ProxyMetadata[name])
	}
}
