package revisions

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// ignoredNamespaces are never injected (Istio pkg/kube/inject/inject.go, IgnoredNamespaces).
var ignoredNamespaces = []string{"kube-system", "kube-public", "kube-node-lease", "local-path-storage"}

// defaultWebhook exists if the chart value sidecarInjectorWebhook.enableNamespacesByDefault is true.
const defaultWebhook = "auto.sidecar-injector.istio.io"

type webhook struct {
	revision string
	pods     labels.Selector
}

// indexTags also finds the revision that injects by default.
func (x *Index) indexTags() {
	for i := range x.cluster.Webhooks {
		config := &x.cluster.Webhooks[i]
		if tag := config.Labels[TagKey]; tag != "" {
			x.tags[tag] = &config.Meta
		}
		if slices.ContainsFunc(config.Webhooks, func(rule snapshot.WebhookRule) bool { return rule.Name == defaultWebhook }) {
			x.injectsByDefault = revisionOf(&config.Meta)
		}
	}
}

// indexWebhooks files each webhook under the namespaces that it selects.
func (x *Index) indexWebhooks() map[string][]webhook {
	webhooks := map[string][]webhook{}
	for i := range x.cluster.Webhooks {
		config := &x.cluster.Webhooks[i]
		for _, rule := range config.Webhooks {
			if rule.NamespaceSelector != nil || rule.ObjectSelector != nil { // a webhook that is derived from Helm values has neither
				x.addWebhook(webhooks, selectorOf(rule.NamespaceSelector), webhook{revisionOf(&config.Meta), selectorOf(rule.ObjectSelector)})
			}
		}
	}
	return webhooks
}

func (x *Index) addWebhook(webhooks map[string][]webhook, selector labels.Selector, hook webhook) {
	for i := range x.cluster.Namespaces {
		ns := &x.cluster.Namespaces[i]
		selected := selector.Matches(labels.Merge(ns.Labels, labels.Set{corev1.LabelMetadataName: ns.Name}))
		if selected && !ns.Implied && !slices.Contains(ignoredNamespaces, ns.Name) {
			webhooks[ns.Name] = append(webhooks[ns.Name], hook)
		}
	}
}

// selectorOf treats an absent selector as matching everything, as the API server does.
func selectorOf(s *metav1.LabelSelector) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(cmp.Or(s, &metav1.LabelSelector{}))
	if err != nil {
		return labels.Nothing()
	}
	return selector
}

// Matching returns the revisions whose webhooks select a pod.
func (x *Index) Matching(pod *snapshot.Pod) (revisions []string) {
	for _, hook := range x.webhooks()[pod.Namespace] {
		if hook.pods.Matches(labels.Set(pod.Labels)) {
			revisions = append(revisions, hook.revision)
		}
	}
	return revisions
}
