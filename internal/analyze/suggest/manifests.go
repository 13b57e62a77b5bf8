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

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// appConfig is the application configuration in one manifest.
type appConfig struct {
	result.Ref
	texts []string
}

// scanManifests adds the hosts that appear in container environments, arguments and ConfigMaps.
// The evidence names only the object, because the values can contain credentials.
func (p *planner) scanManifests() {
	var configs []appConfig
	for _, obj := range p.Manifests {
		if config := appConfigOf(obj); len(config.texts) > 0 {
			configs = append(configs, config)
		}
	}
	slices.SortFunc(configs, func(a, b appConfig) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })
	byName, byNamespace := p.clientsByName(), p.targetsByNamespace()
	for _, config := range configs {
		clients := byName[config.Namespace+"/"+config.Name]
		for _, t := range byNamespace[config.Namespace] {
			for _, s := range t.scopes {
				x := p.index(s.View)
				if config.Kind == "ConfigMap" {
					x.addNamed(t.declared, t.namespace, "named in "+refText(config.Ref), config.texts...)
					continue
				}
				for _, c := range clients {
					if slices.Contains(t.clients, c) {
						x.addNamed(c.declared, t.namespace, "named in the env or args of "+c.workload(), config.texts...)
					}
				}
			}
		}
	}
}

func appConfigOf(obj runtime.Object) appConfig {
	of := func(kind string, meta *metav1.ObjectMeta, texts []string) appConfig {
		return appConfig{result.Ref{Kind: kind, Namespace: meta.Namespace, Name: meta.Name}, texts}
	}
	switch o := obj.(type) {
	case *corev1.ConfigMap:
		return of("ConfigMap", &o.ObjectMeta, slices.Collect(maps.Values(o.Data)))
	case *corev1.Pod:
		return of("Pod", &o.ObjectMeta, containerTexts(&o.Spec))
	case *appsv1.Deployment:
		return of("Deployment", &o.ObjectMeta, containerTexts(&o.Spec.Template.Spec))
	case *appsv1.StatefulSet:
		return of("StatefulSet", &o.ObjectMeta, containerTexts(&o.Spec.Template.Spec))
	case *appsv1.DaemonSet:
		return of("DaemonSet", &o.ObjectMeta, containerTexts(&o.Spec.Template.Spec))
	case *appsv1.ReplicaSet:
		return of("ReplicaSet", &o.ObjectMeta, containerTexts(&o.Spec.Template.Spec))
	case *batchv1.Job:
		return of("Job", &o.ObjectMeta, containerTexts(&o.Spec.Template.Spec))
	case *batchv1.CronJob:
		return of("CronJob", &o.ObjectMeta, containerTexts(&o.Spec.JobTemplate.Spec.Template.Spec))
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
