package overlay

import (
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Manifests returns the manifests of a completed mesh, without placeholders and without guessed Namespaces and injection labels.
// They serve only to decide what to assume, because a pod template has only its metadata, its service account and its proxy.
func Manifests(s *snapshot.Snapshot) *load.Result {
	files := &load.Result{Unmodelled: s.Unmodelled, Elsewhere: slices.SortedFunc(maps.Keys(s.Elsewhere), snapshot.Key.Compare)}
	seen := map[snapshot.Key]bool{} // istiod is in two tables
	for _, t := range s.Tables() {
		for m := range t.All() {
			if m.Placeholder() || seen[m.Key()] {
				continue
			}
			seen[m.Key()] = true
			if obj := restoreManifest(s, m); obj != nil {
				files.Objects = append(files.Objects, load.Object{Obj: obj.DeepCopyObject(), Source: m.Source})
			}
		}
	}
	return files
}

// restoreManifest returns nil for what completion adds to any manifests, and for a kind whose spec the snapshot lacks.
func restoreManifest(s *snapshot.Snapshot, m *snapshot.Meta) runtime.Object {
	obj, key := load.NewObject(m.Kind), m.Key()
	if obj == nil {
		return nil
	}
	fields := reflect.ValueOf(obj).Elem()
	fields.FieldByName("ObjectMeta").Set(reflect.ValueOf(objectMeta(m)))
	switch {
	case snapshot.Find(s.Istiods, key) != nil:
		return restoreIstiod(snapshot.Find(s.Istiods, key))
	case snapshot.Find(s.Webhooks, key) != nil:
		return restoreWebhook(snapshot.Find(s.Webhooks, key))
	case snapshot.Find(s.ConfigMaps, key) != nil:
		fields.FieldByName("Data").Set(reflect.ValueOf(snapshot.Find(s.ConfigMaps, key).Data))
	case snapshot.Find(s.Workloads, key) != nil:
		w := snapshot.Find(s.Workloads, key)
		*effect.PodTemplate(obj) = restoreTemplate(w.PodLabels, w.Template)
	case m.Kind == "Pod":
		pod := snapshot.Find(s.Pods, key)
		if pod.Assumed {
			return nil
		}
		fields.FieldByName("Spec").Set(reflect.ValueOf(restoreTemplate(nil, pod).Spec))
	case m.Kind == "EndpointSlice":
		if snapshot.Find(s.Slices, key).Assumed {
			return nil
		}
	case m.Kind == "Namespace":
		return restoreNamespace(s, m)
	default:
		spec, stored := fields.FieldByName("Spec"), reflect.ValueOf(s.SpecOf(key))
		if !spec.IsValid() || !stored.IsValid() || spec.Addr().Type() != stored.Type() { // a quota is stored as a LimitRange
			return nil
		}
		spec.Set(stored.Elem())
	}
	return obj
}

func restoreNamespace(s *snapshot.Snapshot, m *snapshot.Meta) runtime.Object {
	if isSynthesized(m) || snapshot.Find(s.Namespaces, m.Key()).Implied {
		return nil
	}
	namespace := &corev1.Namespace{TypeMeta: typeOf("v1", "Namespace"), ObjectMeta: objectMeta(m)}
	if s.Elsewhere[unseen.InjectionLabel(m.Name)] {
		namespace.Labels = withoutKeys(m.Labels, "istio-injection", "istio.io/rev")
	}
	return namespace
}

func restoreTemplate(labels map[string]string, pod *snapshot.Pod) corev1.PodTemplateSpec {
	template := corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}}
	if pod == nil {
		return template
	}
	template.Annotations = pod.Annotations
	template.Spec = restorePod(pod).Spec
	template.Spec.Containers = slices.DeleteFunc(template.Spec.Containers, func(c corev1.Container) bool { return c.Name == "istio-proxy" })
	isInjected := pod.Annotations["sidecar.istio.io/status"] != ""
	if proxy := pod.Proxy; proxy != nil && !isInjected {
		container := corev1.Container{Name: "istio-proxy", Image: proxy.Image, Args: proxy.Args, Env: restoreEnv(proxy.Env)}
		template.Spec.Containers = append(template.Spec.Containers, container)
	} else if len(template.Spec.Containers) == 0 {
		template.Spec.Containers = []corev1.Container{{Name: "app"}}
	}
	return template
}
