package reconciler

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

func TestFromMetadata(t *testing.T) {
	const helm = "annotations: {meta.helm.sh/release-name: store, meta.helm.sh/release-namespace: shop}"
	const flux = "labels: {kustomize.toolkit.fluxcd.io/name: apps, kustomize.toolkit.fluxcd.io/namespace: flux-system}"
	for metadata, want := range map[string]string{
		"": "",
		"labels: {app.kubernetes.io/managed-by: Helm, app.kubernetes.io/instance: store}": "", // helm template | kubectl apply
		helm:                               "Helm release shop/store",
		helm + ", ownerReferences: [{}]":   "",
		"managedFields: [{manager: helm}]": "an unnamed Helm release",
		flux:                               "Flux Kustomization flux-system/apps",
		flux + ", annotations: {kustomize.toolkit.fluxcd.io/reconcile: disabled}":                    "",
		helm + ", labels: {helm.toolkit.fluxcd.io/name: a, helm.toolkit.fluxcd.io/namespace: b}":     "Flux HelmRelease b/a",
		`annotations: {argocd.argoproj.io/tracking-id: "team_store:apps/Deployment:shop/cart"}`:      "Argo CD Application team/store",
		"labels: {argocd.argoproj.io/instance: store}":                                               "Argo CD Application store",
		"labels: {app.kubernetes.io/instance: store}, managedFields: [{manager: argocd-controller}]": "Argo CD Application store",
	} {
		checkManager(t, "Deployment", metadata, want)
	}
}

func TestNamespaceNeedsATrackingMark(t *testing.T) {
	const helm, argo = "managedFields: [{manager: helm}]", "managedFields: [{manager: argocd-controller}]"
	for metadata, want := range map[string]string{
		helm: "",
		argo: "",
		"managedFields: [{manager: helm-controller}]":                                   "",
		helm + ", annotations: {meta.helm.sh/release-name: store}":                      "Helm release store",
		argo + ", labels: {app.kubernetes.io/instance: store}":                          "Argo CD Application store",
		argo + ", annotations: {argocd.argoproj.io/sync-options: ServerSideApply=true}": "an unnamed Argo CD Application",
	} {
		checkManager(t, "Namespace", metadata, want)
	}
}

func checkManager(t *testing.T, kind, metadata, want string) {
	t.Helper()
	var m metav1.ObjectMeta
	if err := yaml.Unmarshal([]byte("{"+metadata+"}"), &m); err != nil {
		t.Fatal(err)
	}
	if got := Describe(FromMetadata(kind, &m)); got != want {
		t.Errorf("%s: got %q, want %q", metadata, got, want)
	}
}
