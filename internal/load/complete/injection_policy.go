package complete

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// injectorConfigMap is followed by the revision, if there is one.
const injectorConfigMap = "istio-sidecar-injector"

// injectsOnlyOnRequest reports whether every injector in the input has the policy "disabled" (global.proxy.autoInject).
// A pod then gets a sidecar only if it asks for one (Istio pkg/kube/inject/inject.go, injectRequired).
func injectsOnlyOnRequest(inputs ...*load.Result) bool {
	disabled, injectors := 0, 0
	for _, r := range inputs {
		for _, o := range r.Objects {
			if cm, ok := o.Obj.(*corev1.ConfigMap); ok && strings.HasPrefix(cm.Name, injectorConfigMap) {
				var config struct{ Policy string }
				injectors++
				text := source.Document{Text: []byte(cm.Data["config"])}
				if text.Decode(&config) == nil && config.Policy == "disabled" {
					disabled++
				}
			}
		}
	}
	return disabled > 0 && disabled == injectors
}

// markOptInInjector records the policy where lint needs it, because a snapshot lacks the injector's configuration.
func (c *completer) markOptInInjector(pod *corev1.Pod) {
	if c.mesh.injectOnRequest && injection.OnlyAnnotation(pod.Labels, pod.Annotations) != "" {
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, snapshot.OptInInjectorAnnotation, "true")
	}
}
