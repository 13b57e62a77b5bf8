package install

import (
	"maps"
	"reflect"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// ResolveEnvironment replaces istiod's references to ConfigMaps of the input with their values.
// Other references remain, and later stages report them. A second call starts from the references, because a ConfigMap can be replaced.
func ResolveEnvironment(objects []load.Object) {
	for i := range objects {
		o := &objects[i]
		deployment, ok := o.Obj.(*appsv1.Deployment)
		if !ok {
			continue
		}
		container := snapshot.DiscoveryContainer(deployment)
		if container == nil {
			continue
		}
		if o.WrittenContainer != nil {
			written := o.WrittenContainer.DeepCopy()
			container.Env, container.EnvFrom = written.Env, written.EnvFrom
		}
		before := container.DeepCopy()
		resolveContainer(container, configMapsIn(objects, deployment.Namespace))
		if !reflect.DeepEqual(before, container) {
			o.WrittenContainer = before
		}
	}
}

func configMapsIn(objects []load.Object, namespace string) map[string]map[string]string {
	data := map[string]map[string]string{}
	for _, o := range objects {
		if cm, ok := o.Obj.(*corev1.ConfigMap); ok && cm.Namespace == namespace {
			data[cm.Name] = cm.Data
		}
	}
	return data
}

// resolveContainer follows the precedence of Kubernetes: env overrides envFrom, and a later source overrides an earlier one.
func resolveContainer(container *corev1.Container, configMaps map[string]map[string]string) {
	imported := map[string]string{}
	container.EnvFrom = slices.DeleteFunc(container.EnvFrom, func(source corev1.EnvFromSource) bool {
		if source.ConfigMapRef == nil {
			return false
		}
		data, found := configMaps[source.ConfigMapRef.Name]
		for key, value := range data {
			imported[source.Prefix+key] = value
		}
		return found
	})
	for i, variable := range container.Env {
		delete(imported, variable.Name)
		if from := variable.ValueFrom; from != nil && from.ConfigMapKeyRef != nil {
			if value, found := configMaps[from.ConfigMapKeyRef.Name][from.ConfigMapKeyRef.Key]; found {
				container.Env[i] = corev1.EnvVar{Name: variable.Name, Value: value}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(imported)) {
		container.Env = append(container.Env, corev1.EnvVar{Name: name, Value: imported[name]})
	}
}
