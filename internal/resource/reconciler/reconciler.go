// Package reconciler identifies the Argo CD Application, Flux resource or Helm release that deploys a resource.
// Such a tool reverts changes made with kubectl, so advice must name the resource's source instead.
// The result is stored in snapshot.Meta.ManagedBy.
package reconciler

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// The kinds of references to a reconciler.
const (
	ArgoApplication   = "Application"
	FluxKustomization = "Kustomization"
	FluxHelmRelease   = "HelmRelease"
	HelmRelease       = "Release"
)

var descriptions = map[string]string{
	ArgoApplication: "Argo CD Application", FluxKustomization: "Flux Kustomization", FluxHelmRelease: "Flux HelmRelease",
	HelmRelease: "Helm release",
}

// IsKind reports whether resources of a kind deploy other resources.
func IsKind(kind string) bool { return descriptions[kind] != "" }

// Describe returns a phrase such as "Flux Kustomization flux-system/apps". It returns "" for nil.
func Describe(ref *result.Ref) string {
	switch {
	case ref == nil:
		return ""
	case ref.Name == "":
		return "an unnamed " + descriptions[ref.Kind]
	}
	return descriptions[ref.Kind] + " " + strings.TrimPrefix(ref.Namespace+"/"+ref.Name, "/")
}

// fieldManagers are the names under which the tools write to the API server.
var fieldManagers = map[string]string{
	"argocd-controller": ArgoApplication, "argocd-application-controller": ArgoApplication,
	"kustomize-controller": FluxKustomization, "helm-controller": FluxHelmRelease, "helm": HelmRelease,
}

// FromMetadata recognizes the labels, annotations and field managers that the tools add. It returns nil if there are none.
// Argo CD and Flux take precedence over Helm, because they decide what a chart is rendered from.
func FromMetadata(resourceKind string, m *metav1.ObjectMeta) *result.Ref {
	if len(m.OwnerReferences) > 0 { // controllers copy the metadata of the owner
		return nil
	}
	if application, _, found := strings.Cut(m.Annotations["argocd.argoproj.io/tracking-id"], ":"); found {
		return argoApplication(application)
	}
	if application := m.Labels["argocd.argoproj.io/instance"]; application != "" {
		return argoApplication(application)
	}
	if name := m.Labels["helm.toolkit.fluxcd.io/name"]; name != "" {
		return &result.Ref{Kind: FluxHelmRelease, Namespace: m.Labels["helm.toolkit.fluxcd.io/namespace"], Name: name}
	}
	isPaused := m.Annotations["kustomize.toolkit.fluxcd.io/reconcile"] == "disabled"
	if name := m.Labels["kustomize.toolkit.fluxcd.io/name"]; name != "" && !isPaused {
		return &result.Ref{Kind: FluxKustomization, Namespace: m.Labels["kustomize.toolkit.fluxcd.io/namespace"], Name: name}
	}
	instance := m.Labels["app.kubernetes.io/instance"] // Argo CD 2 tracks resources by this label
	kind := fieldManagerKind(m)
	if resourceKind == "Namespace" && isOnlyCreated(kind, m) {
		kind = ""
	}
	if kind == ArgoApplication {
		return argoApplication(instance)
	}
	if name := m.Annotations["meta.helm.sh/release-name"]; name != "" {
		return &result.Ref{Kind: HelmRelease, Namespace: m.Annotations["meta.helm.sh/release-namespace"], Name: name}
	}
	if kind != "" && !isPaused {
		return &result.Ref{Kind: kind}
	}
	return nil
}

// isOnlyCreated reports whether a field manager of a Namespace can stem from Helm's --create-namespace, Flux's createNamespace or
// Argo CD's CreateNamespace=true. These create it once, from no manifest, and never revert its labels.
// Argo CD sets the sync options if the Application has managedNamespaceMetadata.
func isOnlyCreated(managerKind string, m *metav1.ObjectMeta) bool {
	isTracked := m.Labels["app.kubernetes.io/instance"] != "" || m.Annotations["argocd.argoproj.io/sync-options"] != ""
	return managerKind != ArgoApplication || !isTracked
}

func fieldManagerKind(m *metav1.ObjectMeta) string {
	for i := range m.ManagedFields {
		if kind := fieldManagers[m.ManagedFields[i].Manager]; kind != "" {
			return kind
		}
	}
	return ""
}

// argoApplication reads NAME, or NAMESPACE_NAME for an Application outside Argo CD's own namespace.
func argoApplication(instance string) *result.Ref {
	if namespace, name, found := strings.Cut(instance, "_"); found {
		return &result.Ref{Kind: ArgoApplication, Namespace: namespace, Name: name}
	}
	return &result.Ref{Kind: ArgoApplication, Name: instance}
}
