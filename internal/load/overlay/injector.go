package overlay

import (
	"cmp"
	"slices"
	"sync"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyconfig"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// injector predicts the proxies that the replacements of one cluster's pods get.
type injector struct {
	*revisions.Index
	cluster   *laying
	overrides snapshot.Overrides
	configs   proxyconfig.Comparer

	// The istiods of a remote cluster run elsewhere, but its Namespaces and network are its own.
	ofPrimary, ofCluster func() *complete.Enrollment
}

func newInjector(m *snapshot.Snapshot, cluster string) *injector {
	x := &injector{Index: revisions.New(m, cluster), overrides: m.Overrides}
	x.cluster = &laying{base: m.In(cluster), files: &load.Result{}, context: map[any]bool{}}
	x.ofPrimary = sync.OnceValue(func() *complete.Enrollment { return complete.NewEnrollment(ControlPlane(x.Primary()), m.Overrides) })
	x.ofCluster = sync.OnceValue(func() *complete.Enrollment { return complete.NewEnrollment(x.cluster.input(), m.Overrides) })
	return x
}

// templateOf returns nil if the mesh lacks the pod's workload.
func (x *injector) templateOf(pod *snapshot.Pod) *snapshot.Pod {
	workload, _ := x.cluster.workloadOf(pod)
	return cmp.Or(x.cluster.workload(workload), &snapshot.Workload{}).Template
}

// hasWrittenProxy reports whether a pod's proxy is in its manifest, as it is after istioctl kube-inject and in istioctl's gateways.
func (x *injector) hasWrittenProxy(pod *snapshot.Pod) bool {
	template := x.templateOf(pod)
	hasWrittenSidecar := template != nil && runsProxy(template, result.Sidecar)
	return hasWrittenSidecar || revisions.OptsOut(pod) && x.GatewayOf(pod) == nil
}

// reinjected returns a pod with the proxy that a revision gives its replacement. It changes nothing if that revision is not installed.
func (x *injector) reinjected(pod snapshot.Pod, from, to string) snapshot.Pod {
	if !x.hasWrittenProxy(&pod) {
		x.ofPrimary().Move(&pod, x.templateOf(&pod), from, to)
	}
	return pod
}

// imageFor returns the proxy image of a revision's version, for a pod whose proxy is in its manifest.
func (x *injector) imageFor(pod snapshot.Pod, revision string) string {
	x.ofPrimary().Move(&pod, nil, revision, revision)
	return pod.Proxy.Image
}

// awaitsMove reports whether a pod's replacement gets another revision than the pod.
func (x *injector) awaitsMove(pod *snapshot.Pod) bool {
	current, target := x.Current(pod), x.Target(pod)
	return current != target && x.Installed(current) && x.Installed(target)
}

// isOutdated reports whether a running pod has another proxy than its replacement would, because of an earlier change.
func (x *injector) isOutdated(pod *snapshot.Pod) bool {
	runsOtherRevision := !pod.Assumed && pod.Proxy != nil && x.awaitsMove(pod)
	return runsOtherRevision || len(x.pendingSettings(pod)) > 0
}

// The differences between two proxies that are not in their environments.
const (
	injectionSetting = effect.InjectionSetting
	versionSetting   = "proxy version"
	nativeSetting    = "ENABLE_NATIVE_SIDECARS"
)

// pendingSettings names the settings that a running pod gets with its next restart, unless that moves it to another revision.
func (x *injector) pendingSettings(pod *snapshot.Pod) []string {
	switch {
	case pod.Assumed:
		return nil
	case x.predatesInjectionLabels(pod):
		return []string{injectionSetting}
	case pod.Proxy == nil || x.awaitsMove(pod):
		return nil
	}
	revision := x.Serving(pod)
	names := x.differences(pod.Proxy, x.reinjected(*pod, revision, revision).Proxy)
	hasComparableSettings := x.HasProxySettings(revision) && valueOf(pod.Proxy.Env, proxyconfig.Variable) != ""
	return slices.DeleteFunc(names, func(name string) bool { return !hasComparableSettings && name != versionSetting })
}

// differences names the settings in which two proxies differ. Either can be nil.
func (x *injector) differences(a, b *snapshot.ProxyContainer) []string {
	if sameProxy(a, b) {
		return nil
	}
	if a == nil || b == nil {
		return []string{injectionSetting}
	}
	names := x.configs.Differences(a.Env, b.Env)
	if a.Native != b.Native {
		names = append(names, nativeSetting)
	}
	if a.Image != b.Image {
		names = append(names, versionSetting)
	}
	return names
}

// predatesInjectionLabels reports whether a restart would add or remove a pod's sidecar.
// That is known only if the mesh has the injector's webhooks.
func (x *injector) predatesInjectionLabels(pod *snapshot.Pod) bool {
	ns, template := x.namespaceOf(pod), x.templateOf(pod)
	if ns == nil || template == nil || len(x.cluster.base.Webhooks) == 0 {
		return false
	}
	usesLabels := template.Proxy == nil && !pod.HostNetwork && injection.Choice(nil, pod.Annotations) != "true"
	return usesLabels && complete.Injects(ns.Labels, pod) != (pod.Proxy != nil)
}

// namespaceOf returns nil if the labels of a pod's namespace are unknown.
func (x *injector) namespaceOf(pod *snapshot.Pod) *snapshot.Namespace {
	ns := snapshot.Find(x.cluster.base.Namespaces, snapshot.Key{Kind: "Namespace", Name: pod.Namespace})
	if ns == nil || ns.Implied {
		return nil
	}
	return ns
}

func valueOf(env []snapshot.EnvVar, name string) string { return proxyconfig.Lookup(env, name).Value }

// withEdits applies the difference between two predicted environments to a pod's own. The pod keeps the settings that
// the predictions lack, because the input lacks their source.
func withEdits(own, before, after []snapshot.EnvVar) []snapshot.EnvVar {
	isEdited := func(v snapshot.EnvVar) bool { return valueOf(before, v.Name) != valueOf(after, v.Name) }
	env := slices.DeleteFunc(slices.Clone(own), isEdited)
	for _, v := range after {
		if isEdited(v) && v.Name != proxyconfig.Variable {
			env = append(env, v)
		}
	}
	config := snapshot.EnvVar{Name: proxyconfig.Variable}
	if !isEdited(config) {
		return env
	}
	configIn := func(env []snapshot.EnvVar) []byte { return []byte(cmp.Or(valueOf(env, proxyconfig.Variable), "{}")) }
	patch, _ := jsonpatch.CreateMergePatch(configIn(before), configIn(after)) // both were encoded from maps
	merged, err := jsonpatch.MergePatch(configIn(own), patch)
	if err != nil { // the pod's own value is YAML
		merged = configIn(after)
	}
	config.Value = string(merged)
	return append(env, config)
}
