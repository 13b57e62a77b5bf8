package lint

import (
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Istio's development branch no longer reads the annotation (istio/istio#62065).
var injectionByAnnotation = &Rule{
	ID: "MA2036", Name: "injection-by-annotation", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Pod", "Namespace"},
	Run: func(p *Pass) {
		for cluster, snap := range p.input().Clusters() {
			index := sync.OnceValue(func() *revisions.Index { return revisions.New(p.input(), cluster) })
			deciding := "false" // the value that differs from the injector's default
			if slices.ContainsFunc(snap.Pods, hasOptInInjector) {
				deciding = "true"
			}
			check := func(object result.Ref, pod snapshot.Pod) {
				pod.Namespace, pod.Annotations = object.Namespace, nil
				if index().Target(&pod) != "" {
					p.Report(annotationFinding(object, deciding)).Fix = []result.Fix{labelFix(object, deciding)} // it changes no prediction
				}
			}
			for i := range snap.Workloads {
				w := &snap.Workloads[i]
				if w.Template != nil && w.Owner.Kind == "" && injection.OnlyAnnotation(w.PodLabels, w.Template.Annotations) == deciding {
					pod := *w.Template
					pod.Labels = w.PodLabels
					check(w.Definition(), pod)
				}
			}
			for i := range snap.Pods {
				pod := &snap.Pods[i]
				if pod.Assumed || pod.Idle || injection.OnlyAnnotation(pod.Labels, pod.Annotations) != deciding {
					continue
				}
				object := p.Causes.Owner(pod)
				if w := snap.FindWorkload(inventory.KeyOf(object)); w == nil || w.Template == nil { // otherwise, its template decides
					check(object, *pod)
				}
			}
		}
	},
}

func hasOptInInjector(pod snapshot.Pod) bool {
	return pod.Annotations[snapshot.OptInInjectorAnnotation] != ""
}

func annotationFinding(object result.Ref, value string) result.Finding {
	effect := "get a sidecar"
	if value == "true" {
		effect = "lose their sidecar"
	}
	return result.Finding{
		Object: object, Field: podMetadataOf(object) + ".annotations[" + injection.PodKey + "]",
		Message: "sidecar injection depends on a deprecated annotation",
		Cause: "Istio's development branch reads only the label " + injection.PodKey + ". " +
			"After an upgrade to such a release, new pods " + effect + ".",
	}
}

func labelFix(object result.Ref, value string) result.Fix {
	field := podMetadataOf(object) + ".labels"
	return result.Fix{Object: object, Field: field, Text: "to " + field, YAML: yamltext.Sprintf("%s: %s", injection.PodKey, value)}
}

func podMetadataOf(object result.Ref) string {
	switch object.Kind {
	case "Pod":
		return "metadata"
	case "CronJob":
		return "spec.jobTemplate.spec.template.metadata"
	}
	return "spec.template.metadata"
}
