package complete

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyconfig"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/model/uninject"
	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const versionVariable = "ISTIO_META_ISTIO_VERSION"

// Move gives a pod the proxy that it has after a restart on a revision, and reports whether that revision is installed.
// It replaces what the revision's version and mesh configuration determine, and keeps the rest, which comes from the injector's
// templates. The template of the pod's workload can be nil. A shallow copy of a snapshot's row is safe to pass.
// A pod that stays on its revision keeps its image and variables if they are equivalent. An input without istiod is assumed to have it.
func (e *Enrollment) Move(pod, template *snapshot.Pod, from, to string) bool {
	_, isInstalled := e.c.mesh.revisions[to]
	if !isInstalled && (from != to || len(e.c.mesh.revisions) > 0) {
		return false
	}
	written := &snapshot.ProxyContainer{} // the fields that the pod's own manifest sets take precedence
	if template != nil && template.Proxy != nil && !revisions.OptsOut(pod) {
		written = template.Proxy
	}
	proxy := *pod.Proxy
	env := e.movedEnvironment(proxy.Env, e.injectedEnvironment(pod, template, to), written.Env, from)
	if from != to || len(e.configs.Differences(env, proxy.Env)) > 0 {
		proxy.Env = env
	}
	version := cmp.Or(e.version, e.c.mesh.versions[to])
	hasOwnImage := pod.Annotations["sidecar.istio.io/proxyImage"] != "" || cmp.Or(written.Image, "auto") != "auto"
	if !hasOwnImage && (from != to || hasOtherVersion(&proxy, version)) {
		proxy.Image = imageref.WithTag(proxy.Image, version) // without a tag, a proxy is assumed to have the version of its istiod
		proxy.Env = slices.DeleteFunc(slices.Clone(proxy.Env), func(v snapshot.EnvVar) bool { return v.Name == versionVariable })
	}
	if slices.Contains(proxy.Args, result.Sidecar) {
		if native := e.c.mesh.of(to).nativeSidecars; native != "" && pod.Annotations["sidecar.istio.io/nativeSidecar"] == "" {
			proxy.Native = native == "true"
		}
		updateTunnelLabel(pod, &proxy)
	}
	pod.Proxy = &proxy
	if from == to {
		return true
	}
	pod.Annotations = labels.Merge(pod.Annotations, labels.Set{labelRevision: to})
	var status map[string]any
	if json.Unmarshal([]byte(pod.Annotations[revisions.StatusKey]), &status) == nil && status != nil {
		status["revision"] = to
		text, _ := json.Marshal(status) // it was decoded from JSON
		pod.Annotations[revisions.StatusKey] = string(text)
	}
	return true
}

// hasOtherVersion is false if either version is unknown.
func hasOtherVersion(proxy *snapshot.ProxyContainer, version string) bool {
	tag := pilotVersion(&corev1.Container{Image: proxy.Image})
	if i := slices.IndexFunc(proxy.Env, func(v snapshot.EnvVar) bool { return v.Name == versionVariable }); i >= 0 {
		tag = proxy.Env[i].Value
	}
	own, isOwnKnown := mesh.ParseVersion(tag)
	other, isOtherKnown := mesh.ParseVersion(version)
	return isOwnKnown && isOtherKnown && own != other
}

// movedEnvironment replaces the variables that come from the mesh configuration, except for the written ones.
func (e *Enrollment) movedEnvironment(own, injected, written []snapshot.EnvVar, from string) []snapshot.EnvVar {
	replaced := e.replacedVariables(own, injected, from)
	for _, v := range written {
		delete(replaced, v.Name)
	}
	env := slices.DeleteFunc(slices.Clone(own), func(v snapshot.EnvVar) bool { return replaced[v.Name] })
	for _, v := range injected {
		if replaced[v.Name] {
			env = append(env, v)
		}
	}
	return env
}

// replacedVariables keeps each variable whose setting is unchanged, because the injector's templates and values also affect it.
func (e *Enrollment) replacedVariables(own, injected []snapshot.EnvVar, from string) map[string]bool {
	const (
		trustDomain  = "TRUST_DOMAIN"
		meshID       = "ISTIO_META_MESH_ID"
		interception = "ISTIO_META_INTERCEPTION_MODE"
		clusterID    = "ISTIO_META_CLUSTER_ID"
	)
	value := func(env []snapshot.EnvVar, name string) string { return proxyconfig.Lookup(env, name).Value }
	was, is := e.configs.In(own), e.configs.In(injected)
	changesMeshID := cmp.Or(was.GetMeshId(), value(own, trustDomain)) != cmp.Or(is.GetMeshId(), value(injected, trustDomain))
	replaced := map[string]bool{
		proxyconfig.Variable: true,
		trustDomain:          value(own, trustDomain) != "",
		meshID:               value(own, meshID) != "" && changesMeshID,
		interception:         value(injected, interception) != "" && was.GetInterceptionMode() != is.GetInterceptionMode(),
		clusterID:            value(own, clusterID) == e.c.mesh.clusterOf(from), // in a remote cluster, it is not istiod's
	}
	for name := range labels.Merge(was.GetProxyMetadata(), is.GetProxyMetadata()) {
		replaced[name] = was.GetProxyMetadata()[name] != is.GetProxyMetadata()[name]
	}
	return replaced
}

// environmentKey has all that injectedEnvironment depends on.
type environmentKey struct {
	settings              *proxySettings
	network, interception string
	isGateway             bool
}

// injectedEnvironment returns the variables that a revision gives a pod. The template can be nil.
func (e *Enrollment) injectedEnvironment(pod, template *snapshot.Pod, revision string) []snapshot.EnvVar {
	meta := metav1.ObjectMeta{Namespace: pod.Namespace, Labels: uninject.Labels(pod, template), Annotations: pod.Annotations}
	key := environmentKey{
		settings: e.c.mesh.settingsFor(&meta, revision), network: meta.Labels[labelNetwork],
		interception: meta.Annotations[annotationMode], isGateway: !slices.Contains(pod.Proxy.Args, result.Sidecar),
	}
	if _, isKnown := e.environments[key]; !isKnown {
		spec := corev1.PodSpec{Containers: []corev1.Container{{Name: proxyContainer}}}
		e.c.environment(&corev1.Pod{ObjectMeta: meta}, &spec.Containers[0], key.settings, "", revision, key.isGateway)
		e.environments[key] = snapshot.TemplateOf(&corev1.PodTemplateSpec{Spec: spec}).Proxy.Env
	}
	return e.environments[key]
}

// updateTunnelLabel sets the label that shows whether a pod's new sidecar accepts HBONE (AMB-9).
func updateTunnelLabel(pod *snapshot.Pod, proxy *snapshot.ProxyContainer) {
	const label = "networking.istio.io/tunnel"
	hbone := snapshot.EnvVar{Name: hboneVariable, Value: "true"}
	switch was, is := slices.Contains(pod.Proxy.Env, hbone), slices.Contains(proxy.Env, hbone); {
	case is && !was:
		pod.Labels = labels.Merge(pod.Labels, labels.Set{label: "http"})
	case was && !is:
		pod.Labels = maps.Clone(pod.Labels)
		delete(pod.Labels, label)
	}
}
