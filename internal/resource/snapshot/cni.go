package snapshot

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// The resources of Istio's CNI plugin, and the keys of its ConfigMap that affect ambient mode.
const (
	CNIDaemonSet = "istio-cni-node"
	CNIConfigMap = "istio-cni-config"

	CNIAmbientEnabled     = "AMBIENT_ENABLED"
	CNIEnablementSelector = "AMBIENT_ENABLEMENT_SELECTOR"
	CNIDNSCapture         = "AMBIENT_DNS_CAPTURE"
	CNIExcludeNamespaces  = "EXCLUDE_NAMESPACES"
)

// SidecarCNIAnnotation marks an istiod whose installation settings make sidecars use the CNI plugin instead of istio-init.
const SidecarCNIAnnotation = "mesh-audit/sidecar-cni"

// DNSCaptureAnnotation overrides, for one pod, whether ztunnel answers DNS queries.
const DNSCaptureAnnotation = "ambient.istio.io/dns-capture"

// addCNIConfig keeps the ambient settings of the CNI plugin. Only manifests show them; they are never read from a cluster.
func (b *Builder) addCNIConfig(o *corev1.ConfigMap, src result.Source) {
	data := maps.Clone(o.Data)
	maps.DeleteFunc(data, func(key, _ string) bool {
		return !slices.Contains([]string{CNIAmbientEnabled, CNIEnablementSelector, CNIDNSCapture, CNIExcludeNamespaces}, key)
	})
	b.snap.ConfigMaps = append(b.snap.ConfigMaps, ConfigMap{Meta: b.metaOf("ConfigMap", &o.ObjectMeta, src), Data: data})
}
