package complete

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyconfig"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// cniSettings decide which pods Istio's CNI plugin adds to ambient mode. The zero value has the ambient profile's defaults.
type cniSettings struct {
	disabled, withoutDNS bool
	excluded             []string
	selectors            [][2]labels.Selector // for the namespace and the pod; nil: the default selectors
}

// readCNI reads the plugin's ConfigMap. Of several, one that enables ambient mode takes precedence.
func readCNI(r *load.Result) (s cniSettings) {
	for _, o := range r.Objects {
		cm, ok := o.Obj.(*corev1.ConfigMap)
		if !ok || cm.Name != snapshot.CNIConfigMap || cm.Data[snapshot.CNIAmbientEnabled] == "" {
			continue
		}
		enabled, _ := strconv.ParseBool(cm.Data[snapshot.CNIAmbientEnabled])
		dns, err := strconv.ParseBool(cm.Data[snapshot.CNIDNSCapture])
		s = cniSettings{
			disabled: !enabled, withoutDNS: err == nil && !dns, excluded: strings.Split(cm.Data[snapshot.CNIExcludeNamespaces], ","),
			selectors: parseEnablement(cm.Data[snapshot.CNIEnablementSelector]),
		}
		if enabled {
			break
		}
	}
	return s
}

// parseEnablement follows Istio's cni/pkg/util/enablement_selector.go. Invalid selectors stop the plugin, so they select nothing.
func parseEnablement(text string) [][2]labels.Selector {
	if text == "" {
		return nil
	}
	var entries []struct{ NamespaceSelector, PodSelector metav1.LabelSelector }
	selectors := [][2]labels.Selector{}
	if yaml.Unmarshal([]byte(text), &entries) != nil {
		return selectors
	}
	for i := range entries {
		namespace, namespaceErr := metav1.LabelSelectorAsSelector(&entries[i].NamespaceSelector)
		pod, podErr := metav1.LabelSelectorAsSelector(&entries[i].PodSelector)
		if namespaceErr != nil || podErr != nil {
			return selectors[:0]
		}
		selectors = append(selectors, [2]labels.Selector{namespace, pod})
	}
	return selectors
}

func (s *cniSettings) selects(ns *corev1.Namespace, pod labels.Set) bool {
	if s.selectors == nil {
		return snapshot.RequestsAmbient(ns.Labels, pod)
	}
	namespace := labels.Merge(ns.Labels, labels.Set{corev1.LabelMetadataName: ns.Name})
	return slices.ContainsFunc(s.selectors, func(pair [2]labels.Selector) bool { return pair[0].Matches(namespace) && pair[1].Matches(pod) })
}

// ambientObstacle returns why the installation does not add a pod to ambient mode, or "" if it does.
func (f *meshFacts) ambientObstacle(ns *corev1.Namespace, pod labels.Set) string {
	switch {
	case !f.ambient:
		return "istiod does not set " + ambientVariable + "=true. Install Istio with the ambient profile"
	case f.cni.disabled:
		return "istio-cni does not enable ambient mode. Install it with the ambient profile"
	case slices.Contains(f.cni.excluded, ns.Name):
		return "the excludeNamespaces setting of istio-cni lists this namespace"
	case !f.cni.selects(ns, pod):
		return "the enablementSelectors of istio-cni do not select the pods"
	}
	return ""
}

// Enrollment decides the data plane mode of running pods, for the labels and the Istio installation of an input.
type Enrollment struct {
	c            completer
	environments map[environmentKey][]snapshot.EnvVar // see injectedEnvironment
	configs      proxyconfig.Comparer
	version      string // of every istiod, if the user specifies it
}

// NewEnrollment reads the Namespaces and the Istio installation of r.
func NewEnrollment(r *load.Result, o snapshot.Overrides) *Enrollment {
	e := &Enrollment{c: completer{read: r, mesh: findMesh(r, o)}, environments: map[environmentKey][]snapshot.EnvVar{}}
	e.version = o.IstioVersion
	e.c.index()
	e.c.network = e.c.injectedNetwork(r)
	return e
}

// Captures reports whether the CNI plugin adds a pod to ambient mode, provided that it has no sidecar.
func (e *Enrollment) Captures(pod *snapshot.Pod) bool {
	ns := e.c.namespace[pod.Namespace]
	return ns != nil && !pod.HostNetwork && e.c.mesh.ambientObstacle(ns, pod.Labels) == ""
}

// CapturesDNS reports whether ztunnel answers the DNS queries of pods that have no annotation for it.
func (e *Enrollment) CapturesDNS() bool { return !e.c.mesh.cni.withoutDNS }

// Inject adds a sidecar to a pod if a restart would, and reports whether it did.
func (e *Enrollment) Inject(pod *corev1.Pod, workload string) bool {
	revision, ok := e.c.injects(pod.Namespace, &corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec})
	if ok {
		e.c.inject(pod, workload, revision)
	}
	return ok
}
