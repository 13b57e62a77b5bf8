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
		var m metav1.ObjectMeta
		if err := yaml.Unmarshal([]byte("{"+metadata+"}"), &m); err != nil {
			t.Fatal(err)
		}
		if got := Describe(FromMetadata(&m)); got != want {
			t.Errorf("%s: got %q, want %q", metadata, got, want)
		}
	}
}
