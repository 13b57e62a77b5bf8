package load

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Fields of Kubernetes resources whose value is a quantity, or a map of quantities.
var (
	quantityFields = []string{"sizeLimit", "divisor", "averageValue"}
	quantityMaps   = []string{"limits", "requests", "overhead", "default", "defaultRequest", "min", "max", "allocatable", "capacity"}
)

// quantityError locates an invalid quantity, because the decoder's error has no field. It returns nil for other errors.
func (it *item) quantityError(err error) *problem {
	if !errors.Is(err, resource.ErrFormatWrong) && !errors.Is(err, resource.ErrSuffix) && !errors.Is(err, resource.ErrNumeric) {
		return nil
	}
	root, p := it.tree()
	if p != nil {
		return p
	}
	return invalidQuantity(root, "", "", "")
}

// invalidQuantity returns the first invalid quantity in a node, which has the given path, and the last two keys of that path.
// It does not follow aliases, whose values it finds at their anchors.
func invalidQuantity(n *yaml.Node, path, parent, key string) (p *problem) {
	if n.Kind == yaml.ScalarNode && n.Tag != "!!null" && (slices.Contains(quantityFields, key) || slices.Contains(quantityMaps, parent)) {
		if _, err := resource.ParseQuantity(strings.TrimSpace(n.Value)); err != nil {
			return problemf(n.Line, "%s: %q is not a quantity such as 100m or 128Mi", strings.TrimPrefix(path, "."), n.Value)
		}
	}
	for i := 0; i < len(n.Content) && p == nil; i++ {
		if n.Kind != yaml.MappingNode {
			p = invalidQuantity(n.Content[i], fmt.Sprintf("%s[%d]", path, i), "", "")
		} else if i%2 == 1 {
			name := n.Content[i-1].Value
			p = invalidQuantity(n.Content[i], path+"."+name, key, name)
		}
	}
	return p
}

// validateInjectorValues checks the default resources of a sidecar. If they are invalid, no pod that uses them is created.
func validateInjectorValues(cm *corev1.ConfigMap) *problem {
	var values struct {
		Global struct{ Proxy struct{ Resources yaml.Node } }
	}
	if strings.HasPrefix(cm.Name, "istio-sidecar-injector") && yaml.Unmarshal([]byte(cm.Data["values"]), &values) == nil {
		// A variable is substituted when the resource is deployed.
		if p := invalidQuantity(&values.Global.Proxy.Resources, "global.proxy.resources", "", ""); p != nil && !strings.Contains(p.text, "${") {
			return problemf(0, "data.values: %s", p.text)
		}
		var resources struct{ Requests, Limits map[string]string }
		_ = values.Global.Proxy.Resources.Decode(&resources) // other shapes have nothing to compare
		for _, name := range []string{"cpu", "memory"} {
			request, requestErr := resource.ParseQuantity(resources.Requests[name])
			limit, limitErr := resource.ParseQuantity(resources.Limits[name])
			if requestErr == nil && limitErr == nil && request.Cmp(limit) > 0 {
				return problemf(0, "data.values: global.proxy.resources requests more %s (%s) than its limit (%s), "+
					"so the API server rejects every pod with a sidecar", name, resources.Requests[name], resources.Limits[name])
			}
		}
	}
	return nil
}
