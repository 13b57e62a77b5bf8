package dataplane

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const rootCertConfigMap = "istio-ca-root-cert"

// checkRootCertificate covers the ConfigMap that sidecars mount (Istio pilot/pkg/serviceregistry/kube/controller/namespacecontroller.go).
// The failure is not certain: istiod never deletes the ConfigMap, and another CA can distribute it.
func (n *Network) checkRootCertificate(pod *Pod) *StartupProblem {
	if !pod.hasSidecar() || pod.Placeholder() || pod.home != pod.view.Home {
		return nil
	}
	namespace := n.UndiscoveredNamespace(pod.view, pod.Namespace)
	if namespace == nil || n.HasRootCertificate(pod.Namespace) {
		return nil
	}
	return &StartupProblem{
		Reason: RootCertificateUnknown, Object: namespace.Ref(), Field: "metadata.labels",
		Cause: "sidecars mount the ConfigMap " + rootCertConfigMap + ", which istiod creates only in namespaces that match discoverySelectors",
		Fix:   "Label the namespace to match discoverySelectors, or disable sidecar injection",
	}
}

// HasRootCertificate reports whether an istiod, a manifest or a ready sidecar shows that a namespace has Istio's root certificate.
func (n *Network) HasRootCertificate(namespace string) bool {
	key := objectName{n.cluster, namespace}
	if has, known := n.startup.rootCertificates[key]; known {
		return has
	}
	creates := func(view *mesh.View) bool { return view.Namespaces[namespace] != nil && view.Selected(namespace) }
	mounts := func(pod *Pod) bool { return pod.Namespace == namespace && pod.hasSidecar() && pod.ObservedReady() }
	defines := func(c snapshot.AppConfig) bool {
		return c.Object.Namespace == namespace && c.Object.Name == rootCertConfigMap
	}
	has := slices.ContainsFunc(n.Mesh.Views, creates) || slices.ContainsFunc(n.ownPods(), mounts) ||
		slices.ContainsFunc(n.Mesh.Snapshot.In(n.cluster).AppConfigs, defines)
	n.startup.rootCertificates[key] = has
	return has
}
