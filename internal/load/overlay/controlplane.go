package overlay

import (
	networking "istio.io/api/networking/v1beta1"
	networkingv1beta1 "istio.io/client-go/pkg/apis/networking/v1beta1"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// ControlPlane returns the objects that decide how a cluster's istiod injects proxies, for complete.Options.ControlPlane.
func ControlPlane(s *snapshot.Snapshot) *load.Result {
	var objects []load.Object
	for i := range s.Istiods {
		objects = append(objects, load.Object{Obj: restoreIstiod(&s.Istiods[i])})
	}
	for i := range s.ConfigMaps {
		row := &s.ConfigMaps[i]
		objects = append(objects, load.Object{Obj: &corev1.ConfigMap{ObjectMeta: objectMeta(&row.Meta), Data: row.Data}})
	}
	for i := range s.Webhooks {
		objects = append(objects, load.Object{Obj: restoreWebhook(&s.Webhooks[i])})
	}
	for i := range s.ProxyConfigs {
		objects = append(objects, load.Object{Obj: restoreProxyConfig(&s.ProxyConfigs[i])})
	}
	return &load.Result{Objects: objects}
}

func restoreProxyConfig(row *snapshot.Config[*networking.ProxyConfig]) *networkingv1beta1.ProxyConfig {
	config := &networkingv1beta1.ProxyConfig{TypeMeta: typeOf("networking.istio.io/v1beta1", "ProxyConfig"), ObjectMeta: objectMeta(&row.Meta)}
	row.Spec.DeepCopyInto(&config.Spec)
	return config
}
