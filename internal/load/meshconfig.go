package load

import (
	"fmt"
	"slices"

	yaml "go.yaml.in/yaml/v3"
	meshconfig "istio.io/api/mesh/v1alpha1"
	corev1 "k8s.io/api/core/v1"
)

// MeshConfig takes the mesh config from a file that is one, or the istio
// ConfigMap that holds it. line is where the text begins in the file; 0: the
// file has it in a form whose lines are not those of the text.
func MeshConfig(file []byte) (text string, line int, err error) {
	var root yaml.Node
	if err := yaml.Unmarshal(file, &root); err != nil {
		return "", 0, err
	}
	var object struct {
		Kind string            `yaml:"kind"`
		Data map[string]string `yaml:"data"`
	}
	if err := root.Decode(&object); err != nil || object.Kind == "" {
		var fields map[string]any
		if err := root.Decode(&fields); err != nil && !root.IsZero() {
			return "", 0, err
		}
		if key := helmValuesKey(&root); key != nil {
			return "", 0, fmt.Errorf("line %d: %s is a Helm value, not a field of the mesh config. Specify a file with only the contents of "+
				"meshConfig, or the istio ConfigMap. To use all of istiod's values, add its Helm release to the input", key.Line, key.Value)
		}
		return string(file), 1, nil
	}
	if object.Kind != "ConfigMap" || object.Data["mesh"] == "" {
		return "", 0, fmt.Errorf("this %s contains no mesh config: specify the istio ConfigMap, or a file "+
			"with the contents of its data.mesh key", object.Kind)
	}
	return object.Data["mesh"], textLine(root.Content[0], "mesh"), nil
}

// textLines are the lines at which the texts of a ConfigMap begin, by key; nil
// if none is known.
func (it *item) textLines(o *corev1.ConfigMap) map[string]int {
	if it.raw != nil {
		return nil
	}
	var lines map[string]int
	for key := range o.Data {
		if line := textLine(it.node, key); line > 0 {
			if lines == nil {
				lines = map[string]int{}
			}
			lines[key] = line
		}
	}
	return lines
}

// textLine is the line at which a text of a ConfigMap's data begins, if it is
// written as a block, line by line; else 0.
func textLine(object *yaml.Node, key string) int {
	data := valueOf(dealias(object), "data")
	if data == nil {
		return 0
	}
	text := valueOf(dealias(data), key)
	if text == nil || text.Style&yaml.LiteralStyle == 0 {
		return 0
	}
	return text.Line + 1
}

// valueOf returns the value of a mapping's key, or nil.
func valueOf(n *yaml.Node, key string) *yaml.Node {
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return n.Content[i+1]
		}
	}
	return nil
}

// helmValuesKey returns a key that shows that a document has the values of the istiod chart, or nil.
// An umbrella chart nests them under the name of its dependency.
func helmValuesKey(node *yaml.Node) *yaml.Node {
	if node.Kind == yaml.DocumentNode && len(node.Content) > 0 {
		return helmValuesKey(node.Content[0])
	}
	fields := (&meshconfig.MeshConfig{}).ProtoReflect().Descriptor().Fields()
	for i := 0; node.Kind == yaml.MappingNode && i+1 < len(node.Content); i += 2 {
		key := node.Content[i]
		if slices.Contains([]string{"meshConfig", "pilot", "global"}, key.Value) {
			return key
		}
		if fields.ByJSONName(key.Value) != nil || fields.ByTextName(key.Value) != nil {
			continue
		}
		if nested := helmValuesKey(node.Content[i+1]); nested != nil {
			return nested
		}
	}
	return nil
}
