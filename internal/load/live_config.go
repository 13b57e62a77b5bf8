package load

import (
	"cmp"
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// meshConfigName is a ConfigMap that an istiod reads its mesh config from, its
// own or the one that SHARED_MESH_CONFIG names.
type meshConfigName struct {
	namespace, name string
	shared          bool
}

// readMeshConfigs gets the mesh ConfigMaps of each istiod by their names.
// This needs no permission for other ConfigMaps.
func (l *live) readMeshConfigs(ctx context.Context) {
	for _, c := range meshConfigNames(l.builder.Istiods(), l.builder.Webhooks(), l.options.Revision) {
		cm := &corev1.ConfigMap{}
		err := l.get(ctx, "configmaps", c.namespace, c.name, cm)
		ref := result.Ref{Kind: "ConfigMap", Namespace: c.namespace, Name: c.name}
		switch {
		case err == nil:
			l.builder.Add(cm, result.Source{})
		case apierrors.IsNotFound(err) && c.shared: // the model tells what is missing
		case apierrors.IsNotFound(err):
			l.gap(result.Assumed, ref, "ConfigMap %s/%s does not exist, so Istio's default mesh config is assumed", c.namespace, c.name)
		default:
			missing := "the mesh config and meshNetworks (Istio's defaults are assumed)"
			if c.shared {
				missing = "the shared mesh config (SHARED_MESH_CONFIG)"
			}
			l.requestFailed(err, ref, "cannot get ConfigMap %s/%s: %s; the analysis has no data on %s",
				c.namespace, c.name, l.reason(ctx, "configmaps", err), missing)
		}
	}
}

// meshConfigNames lists the ConfigMaps of the control planes that were found,
// of their webhooks where the Deployment is not there, or of a plain
// installation where nothing is.
func meshConfigNames(istiods []snapshot.Istiod, webhooks []snapshot.Webhook, requested string) []meshConfigName {
	var names []meshConfigName
	add := func(namespace, revision string) {
		name := "istio"
		if revision != "" && revision != "default" {
			name += "-" + revision
		}
		names = append(names, meshConfigName{namespace: namespace, name: name})
	}
	for i := range istiods {
		add(istiods[i].Namespace, istioRevision(&istiods[i]))
		if name := istiods[i].SharedMeshConfig(); name != "" {
			names = append(names, meshConfigName{istiods[i].Namespace, name, true})
		}
	}
	for i := range webhooks {
		for _, rule := range webhooks[i].Webhooks {
			// The webhook of a managed control plane, such as Cloud Service Mesh, has a URL instead of a Service.
			if rule.ServiceNamespace != "" || len(istiods) == 0 {
				add(cmp.Or(rule.ServiceNamespace, "istio-system"), webhooks[i].Labels["istio.io/rev"])
			}
		}
	}
	if len(names) == 0 {
		add("istio-system", requested)
	}
	slices.SortFunc(names, func(a, b meshConfigName) int {
		return cmp.Or(cmp.Compare(a.namespace, b.namespace), cmp.Compare(a.name, b.name))
	})
	return slices.CompactFunc(names, func(a, b meshConfigName) bool { return a.namespace == b.namespace && a.name == b.name })
}

func istioRevision(i *snapshot.Istiod) string {
	for _, e := range i.Env {
		if e.Name == "REVISION" {
			return e.Value
		}
	}
	return i.Labels["istio.io/rev"]
}

// readNamespace gets the one namespace that is read.
func (l *live) readNamespace(ctx context.Context) {
	name := l.options.OnlyNamespace
	ref := result.Ref{Kind: "Namespace", Name: name}
	l.gap(result.Assumed, ref, "only namespace %s was read. Other namespaces, nodes and the control plane are not included", name)
	ns := &corev1.Namespace{}
	if err := l.get(ctx, "namespaces", "", name, ns); err != nil {
		l.requestFailed(err, ref, "cannot get namespace %s: %s. The namespace's injection and revision labels are unknown",
			name, l.reason(ctx, "namespaces", err))
		return
	}
	l.builder.Add(ns, result.Source{})
}
