package load

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/podtext"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// addAppConfig records the pod templates in the spec of a custom resource, and the qualified names in its other fields.
// The schema of those fields is unknown, so their names are weak.
func (out *parsed) addAppConfig(gk groupKind, namespace, name string, root *yaml.Node) {
	config := snapshot.AppConfig{Object: result.Ref{Kind: kindName(gk), Namespace: namespace, Name: name, Source: out.source(root.Line)}}
	hosts := map[string]bool{}
	var visit func(*yaml.Node, string)
	visit = func(node *yaml.Node, role string) {
		if template := podTemplateIn(node); template != nil && renderers[gk] == "" {
			if label := effect.OwnerLabels[config.Object.Kind]; label != "" {
				metav1.SetMetaDataLabel(&template.ObjectMeta, label, name)
			}
			template.Name = role
			config.AddPodTemplate(template)
			return
		}
		for host := range podtext.Names(node.Value) {
			if strings.Contains(host, ".") {
				hosts[host] = true
			}
		}
		for i, child := range node.Content {
			visit(child, cmp.Or(roleOf(node, i), role))
		}
	}
	if spec := valueOf(root, "spec"); spec != nil {
		visit(spec, "")
	}
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		config.Addresses = append(config.Addresses, snapshot.Address{Host: strings.Clone(host), Weak: true})
	}
	out.appConfigs = append(out.appConfigs, config)
}

// roleOf returns the key or name of a node's child, which tells a resource's pod templates apart in any order. It can be empty.
func roleOf(parent *yaml.Node, child int) string {
	node := parent.Content[child]
	if node.Kind != yaml.MappingNode {
		return ""
	}
	name := cmp.Or(valueOf(node, "name"), valueOf(node, "groupName"), &yaml.Node{})
	if parent.Kind == yaml.MappingNode && child%2 == 1 {
		name = parent.Content[child-1]
	}
	role := strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(name.Value), "spec"), "template")
	if role == "pod" || len(validation.IsDNS1123Label(role)) > 0 {
		return ""
	}
	return strings.Clone(role)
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
