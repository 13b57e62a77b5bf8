package suggest

import (
	"cmp"
	"maps"
	"slices"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// appConfig is the application configuration in one manifest.
type appConfig struct {
	result.Ref
	texts      []string
	configMaps []string // that a workload mounts or reads variables from
}

// scanManifests adds the hosts that appear in container environments, arguments and ConfigMaps.
// The evidence names only the object, because the values can contain credentials.
func (p *planner) scanManifests() {
	var configs []appConfig
	for _, obj := range p.Manifests {
		if config := appConfigOf(obj); len(config.texts)+len(config.configMaps) > 0 {
			configs = append(configs, config)
		}
	}
	slices.SortFunc(configs, func(a, b appConfig) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })
	byName, byNamespace := p.clientsByName(), p.targetsByNamespace()
	readers := map[string][]*client{} // by ConfigMap
	for _, config := range configs {
		for _, name := range config.configMaps {
			key := config.Namespace + "/" + name
			readers[key] = append(readers[key], byName[config.Namespace+"/"+config.Name]...)
		}
	}
	for _, config := range configs {
		key, isConfigMap := config.Namespace+"/"+config.Name, config.Kind == "ConfigMap"
		clients, evidence := byName[key], "named in "+refText(config.Ref)
		if isConfigMap {
			clients = readers[key]
		}
		for _, c := range clients {
			if !isConfigMap {
				evidence = namedBy(c)
			}
			for _, proxy := range c.samples {
				if proxy.Kind == mesh.SidecarProxy {
					p.index(proxy.View).addNamed(c.declared, c.namespace, evidence, config.texts...)
				}
			}
		}
		if isConfigMap && len(clients) == 0 { // any workload could read it from the API server
			for _, t := range byNamespace[config.Namespace] {
				for _, s := range t.scopes {
					p.index(s.View).addNamed(t.declared, t.namespace, evidence, config.texts...)
				}
			}
		}
	}
}

func namedBy(c *client) string { return "named in the env or args of " + c.workload() }

func appConfigOf(obj runtime.Object) appConfig {
	of := func(kind string, meta *metav1.ObjectMeta, pod *corev1.PodSpec) appConfig {
		return appConfig{result.Ref{Kind: kind, Namespace: meta.Namespace, Name: meta.Name}, containerTexts(pod), configMapsOf(pod)}
	}
	switch o := obj.(type) {
	case *corev1.ConfigMap:
		return appConfig{Ref: result.Ref{Kind: "ConfigMap", Namespace: o.Namespace, Name: o.Name}, texts: slices.Collect(maps.Values(o.Data))}
	case *corev1.Pod:
		return of("Pod", &o.ObjectMeta, &o.Spec)
	case *appsv1.Deployment:
		return of("Deployment", &o.ObjectMeta, &o.Spec.Template.Spec)
	case *appsv1.StatefulSet:
		return of("StatefulSet", &o.ObjectMeta, &o.Spec.Template.Spec)
	case *appsv1.DaemonSet:
		return of("DaemonSet", &o.ObjectMeta, &o.Spec.Template.Spec)
	case *appsv1.ReplicaSet:
		return of("ReplicaSet", &o.ObjectMeta, &o.Spec.Template.Spec)
	case *batchv1.Job:
		return of("Job", &o.ObjectMeta, &o.Spec.Template.Spec)
	case *batchv1.CronJob:
		return of("CronJob", &o.ObjectMeta, &o.Spec.JobTemplate.Spec.Template.Spec)
	}
	return appConfig{}
}

func containerTexts(pod *corev1.PodSpec) []string {
	var out []string
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		if c.Name == "istio-proxy" || c.Name == "istio-init" || c.Name == "istio-validation" {
			continue // their own connections are not captured
		}
		out = append(append(out, c.Command...), c.Args...)
		for _, e := range c.Env {
			out = append(out, e.Value)
		}
	}
	return out
}

func configMapsOf(pod *corev1.PodSpec) (names []string) {
	for _, v := range pod.Volumes {
		if v.ConfigMap != nil {
			names = append(names, v.ConfigMap.Name)
		}
		for _, source := range cmp.Or(v.Projected, &corev1.ProjectedVolumeSource{}).Sources {
			if source.ConfigMap != nil {
				names = append(names, source.ConfigMap.Name)
			}
		}
	}
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, from := range c.EnvFrom {
			if from.ConfigMapRef != nil {
				names = append(names, from.ConfigMapRef.Name)
			}
		}
		for _, e := range c.Env {
			if e.ValueFrom != nil && e.ValueFrom.ConfigMapKeyRef != nil {
				names = append(names, e.ValueFrom.ConfigMapKeyRef.Name)
			}
		}
	}
	return names
}

// restoreAnnotations adds the annotations that a snapshot does not store to the updated Sidecars.
func (p *planner) restoreAnnotations() {
	written := map[[2]string]map[string]string{}
	for _, obj := range slices.Backward(p.Manifests) { // those of the local cluster come first, and win
		if s, ok := obj.(*networkingv1.Sidecar); ok {
			written[[2]string{s.Namespace, s.Name}] = s.Annotations
		}
	}
	var unknown []string
	for i := range p.report.Proposals {
		s := &p.report.Proposals[i].sidecar
		if annotations, ok := written[[2]string{s.Namespace, s.Name}]; ok {
			s.Annotations = maps.Clone(annotations)
			delete(s.Annotations, corev1.LastAppliedConfigAnnotation)
		} else if p.report.Proposals[i].Update {
			unknown = append(unknown, s.Namespace+"/"+s.Name)
		}
	}
	if len(unknown) > 0 {
		p.warnf("The generated manifest keeps only the Istio annotations of Sidecar %s. "+
			"Copy any other annotations into it before you apply the update.", examples(unknown))
	}
}
