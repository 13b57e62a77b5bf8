package complete

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	meshconfig "istio.io/api/mesh/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/shared/imageref"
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
	if env := e.movedEnvironment(pod, written.Env, from, to); from != to || !e.sameEnvironment(env, proxy.Env) {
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

// sameEnvironment ignores the order of variables, and the way in which PROXY_CONFIG is written.
func (e *Enrollment) sameEnvironment(a, b []snapshot.EnvVar) bool {
	normalized := func(env []snapshot.EnvVar) map[string]snapshot.EnvVar {
		variables := map[string]snapshot.EnvVar{}
		for _, v := range env {
			if v.Name == "PROXY_CONFIG" {
				v.Value = e.normalizedConfig(v.Value)
			}
			if v.Value+v.From != "" {
				variables[v.Name] = v
			}
		}
		return variables
	}
	return maps.Equal(normalized(a), normalized(b))
}

// normalizedConfig omits the fields with default values, as the injector does (Istio pkg/kube/inject/template.go, cleanProxyConfig).
func (e *Enrollment) normalizedConfig(text string) string {
	if known, isKnown := e.configs[text]; isKnown {
		return known
	}
	config := &meshconfig.ProxyConfig{}
	if protojson.Unmarshal([]byte(text), config) != nil {
		return text
	}
	mesh.DefaultProxyConfig().ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		if config.ProtoReflect().Get(field).Equal(value) {
			config.ProtoReflect().Clear(field)
		}
		return true
	})
	encoded, _ := proto.MarshalOptions{Deterministic: true}.Marshal(config) // it was decoded from JSON
	e.configs[text] = string(encoded)
	return e.configs[text]
}

// movedEnvironment replaces the variables that come from the mesh configuration, except for the written ones.
func (e *Enrollment) movedEnvironment(pod *snapshot.Pod, written []snapshot.EnvVar, from, to string) []snapshot.EnvVar {
	has := func(env []snapshot.EnvVar, name string) bool {
		return slices.ContainsFunc(env, func(v snapshot.EnvVar) bool { return v.Name == name })
	}
	injected := e.injectedEnvironment(pod, to)
	replaced := configuredVariables(pod.Proxy.Env, injected)
	replaced["PROXY_CONFIG"] = true
	for _, name := range []string{"TRUST_DOMAIN", "ISTIO_META_MESH_ID"} {
		replaced[name] = has(pod.Proxy.Env, name)
	}
	const clusterID = "ISTIO_META_CLUSTER_ID" // in a remote cluster, it is not istiod's
	replaced[clusterID] = slices.Contains(pod.Proxy.Env, snapshot.EnvVar{Name: clusterID, Value: e.c.mesh.clusterOf(from)})
	isReplaced := func(v snapshot.EnvVar) bool { return replaced[v.Name] && !has(written, v.Name) }
	env := slices.DeleteFunc(slices.Clone(pod.Proxy.Env), isReplaced)
	for _, v := range injected {
		if isReplaced(v) {
			env = append(env, v)
		}
	}
	return env
}

// injectedEnvironment returns the variables that a revision gives a pod. It computes them once for all pods of an owner.
func (e *Enrollment) injectedEnvironment(pod *snapshot.Pod, revision string) []snapshot.EnvVar {
	key := [4]string{revision, pod.Namespace, pod.Owner.Kind, cmp.Or(pod.Owner.Name, pod.Name)}
	if env, isKnown := e.environments[key]; isKnown {
		return env
	}
	meta := metav1.ObjectMeta{Namespace: pod.Namespace, Labels: pod.Labels, Annotations: pod.Annotations}
	proxy := corev1.Container{Name: proxyContainer, Args: pod.Proxy.Args}
	e.c.environment(&corev1.Pod{ObjectMeta: meta}, &proxy, "", revision, true)
	template := snapshot.TemplateOf(&corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{proxy}}})
	e.environments[key] = template.Proxy.Env
	return template.Proxy.Env
}

// configuredVariables returns the names in the proxyMetadata of the PROXY_CONFIG variables.
func configuredVariables(environments ...[]snapshot.EnvVar) map[string]bool {
	names := map[string]bool{}
	for _, v := range slices.Concat(environments...) {
		var config struct{ ProxyMetadata map[string]any }
		if v.Name == "PROXY_CONFIG" && json.Unmarshal([]byte(v.Value), &config) == nil {
			for name := range config.ProxyMetadata {
				names[name] = true
			}
		}
	}
	return names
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
