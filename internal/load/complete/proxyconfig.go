package complete

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	meshconfig "istio.io/api/mesh/v1alpha1"
	networkingv1beta1 "istio.io/client-go/pkg/apis/networking/v1beta1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/apifields"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyconfig"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// proxySettings are the settings that istiod writes into a proxy. Pods with the same sources share them.
type proxySettings struct {
	*meshconfig.ProxyConfig
	encoded string // empty if no source specifies anything
}

type settingsKey struct {
	layers               proxyconfig.Layers
	annotation, revision string
}

// settingsFor requires the labels that a pod has before its injection.
func (f *meshFacts) settingsFor(pod *metav1.ObjectMeta, revision string) *proxySettings {
	labels, annotation := pod.Labels, pod.Annotations[annotationConfig]
	if gateway := revisions.GatewayName(&snapshot.Pod{Meta: snapshot.Meta{Labels: labels, Annotations: pod.Annotations}}); gateway != "" {
		// istiod considers only this label (Istio pilot/pkg/config/kube/gatewaycommon/deploymentcontroller.go).
		labels = map[string]string{gatewayv1.GatewayNameLabelKey: gateway}
		annotation = ""
	}
	version, isKnown := mesh.ParseVersion(f.versionOf(revision))
	if !isKnown {
		version, _ = mesh.ParseVersion(snapshot.DefaultVersion)
	}
	own := f.of(revision)
	sources := proxyconfig.Sources{Defaults: own.defaults, RootNamespace: own.root, Resources: own.proxyConfigs}
	sources.RootSelectsAll = len(own.proxyConfigs) > 0 && mesh.BehavioursOf(version).RootProxyConfigs
	key := settingsKey{sources.For(pod.Namespace, labels), annotation, revision}
	if known := f.settings[key]; known != nil {
		return known
	}
	settings := &proxySettings{ProxyConfig: apifields.Known(version, key.layers.Injected(annotation))}
	if proto.Size(settings.ProxyConfig) > 0 {
		settings.encoded = proxyconfig.Encode(settings.ProxyConfig)
	}
	f.settings[key] = settings
	return settings
}

// proxyConfigsIn returns the ProxyConfigs of an input, oldest first.
func proxyConfigsIn(r *load.Result) (resources []*proxyconfig.Resource) {
	for _, o := range r.Objects {
		if c, ok := o.Obj.(*networkingv1beta1.ProxyConfig); ok {
			meta := snapshot.Meta{Namespace: c.Namespace, Name: c.Name, Labels: c.Labels, Created: c.CreationTimestamp.Unix()}
			resources = append(resources, &proxyconfig.Resource{Meta: meta, Spec: &c.Spec})
		}
	}
	slices.SortStableFunc(resources, func(a, b *proxyconfig.Resource) int {
		return cmp.Or(cmp.Compare(a.Created, b.Created), strings.Compare(a.Name, b.Name))
	})
	return resources
}
