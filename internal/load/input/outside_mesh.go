package input

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var dnsLabel = regexp.MustCompile(`[a-z0-9-]+`)

// outsideMesh returns the namespaces that get no assumed sidecars, such as that of a vendored controller: the files have their
// unlabeled Namespace, and no Istio or Gateway API resource of any version is in them or names them.
// It returns none unless another namespace has both workloads and such configuration.
func outsideMesh(files, allVersions []*load.Result) []string {
	declared := map[string]bool{}
	hasWorkloads := map[string]bool{}
	for _, read := range files {
		for _, o := range read.Objects {
			if namespace, ok := o.Obj.(*corev1.Namespace); ok {
				declared[namespace.Name] = true
			} else if m, ok := o.Obj.(metav1.Object); ok && effect.PodTemplate(o.Obj) != nil {
				hasWorkloads[m.GetNamespace()] = true
			}
		}
	}
	delete(hasWorkloads, "istio-system")
	named := namesInMeshResources(allVersions)
	names := slices.Sorted(maps.Keys(hasWorkloads))
	if !slices.ContainsFunc(names, func(name string) bool { return named[name] }) {
		return nil
	}
	return slices.DeleteFunc(names, func(name string) bool { return named[name] || !declared[name] })
}

// injectionLabels has, for each Namespace manifest, whether it requests sidecars.
type injectionLabels map[string]bool

// injectionLabelsOf lets later files take precedence.
func injectionLabelsOf(files ...*load.Result) injectionLabels {
	requested := injectionLabels{}
	for _, read := range files {
		for _, o := range read.Objects {
			if namespace, ok := o.Obj.(*corev1.Namespace); ok {
				requested[namespace.Name] = injection.Requested(namespace.Labels)
			}
		}
	}
	return requested
}

// gainsLabel reports whether a later version labels an existing Namespace. That shows that the manifests control injection.
func (l injectionLabels) gainsLabel(later injectionLabels) bool {
	for name, requested := range l {
		if !requested && later[name] {
			return true
		}
	}
	return false
}

// namesInMeshResources returns the namespaces of the Istio and Gateway API resources, and every DNS label in their specs.
func namesInMeshResources(files []*load.Result) map[string]bool {
	names := map[string]bool{}
	for _, read := range files {
		for _, o := range read.Objects {
			group := o.Obj.GetObjectKind().GroupVersionKind().Group
			if !strings.HasSuffix(group, ".istio.io") && !strings.HasPrefix(group, "gateway.networking.") {
				continue
			}
			var resource struct {
				Metadata struct{ Namespace string }
				Spec     json.RawMessage
			}
			text, _ := json.Marshal(o.Obj) // it was decoded from JSON
			_ = json.Unmarshal(text, &resource)
			names[resource.Metadata.Namespace] = true
			for _, label := range dnsLabel.FindAll(resource.Spec, -1) {
				names[string(label)] = true
			}
		}
	}
	return names
}
