package load

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/podtext"
)

// ownerLabels are the pod labels that controllers set to the name of their resource.
var ownerLabels = map[string]string{knativeService: "serving.knative.dev/service", "ScaledJob.keda.sh": "scaledjob.keda.sh/name"}

// addAppConfig records the pod templates in the spec of a custom resource, and the qualified names in its other fields.
// The schema of those fields is unknown, so their names are weak.
func (out *parsed) addAppConfig(gk groupKind, namespace, name string, root *yaml.Node) {
	config := snapshot.AppConfig{Object: result.Ref{Kind: kindName(gk), Namespace: namespace, Name: name, Source: out.source(root.Line)}}
	hosts := map[string]bool{}
	var visit func(*yaml.Node)
	visit = func(node *yaml.Node) {
		if template := podTemplateIn(node); template != nil && renderers[gk] == "" {
			if label := ownerLabels[config.Object.Kind]; label != "" {
				metav1.SetMetaDataLabel(&template.ObjectMeta, label, name)
			}
			config.AddPodTemplate(template)
			return
		}
		for host := range podtext.Names(node.Value) {
			if strings.Contains(host, ".") {
				hosts[host] = true
			}
		}
		for _, child := range node.Content {
			visit(child)
		}
	}
	if spec := valueOf(root, "spec"); spec != nil {
		visit(spec)
	}
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		config.Addresses = append(config.Addresses, snapshot.Address{Host: strings.Clone(host), Weak: true})
	}
	out.appConfigs = append(out.appConfigs, config)
}

// podTemplateIn returns nil unless a node is a complete pod template. A container without an image only patches an operator's
// own template, which also decides the labels and the service account.
func podTemplateIn(node *yaml.Node) *corev1.PodTemplateSpec {
	if spec := valueOf(node, "spec"); spec == nil || valueOf(spec, "containers") == nil {
		return nil
	}
	var fields map[string]any
	if node.Decode(&fields) != nil {
		return nil
	}
	var template corev1.PodTemplateSpec
	text, err := json.Marshal(fields)
	if err != nil || json.Unmarshal(text, &template) != nil {
		return nil
	}
	lacksImage := func(c corev1.Container) bool { return c.Image == "" }
	if len(template.Spec.Containers) == 0 || slices.ContainsFunc(template.Spec.Containers, lacksImage) {
		return nil
	}
	return &template
}
