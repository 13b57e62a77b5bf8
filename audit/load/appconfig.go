package load

import (
	"maps"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/podtext"
)

// addAppConfig records the qualified names in the spec of a custom resource, such as a Knative Service or a CronWorkflow.
// The schema is unknown, so all of them are weak.
func (out *parsed) addAppConfig(gk groupKind, namespace, name string, root *yaml.Node) {
	hosts := map[string]bool{}
	var visit func(*yaml.Node)
	visit = func(node *yaml.Node) {
		for host := range podtext.Names(node.Value) {
			if strings.Contains(host, ".") {
				hosts[host] = true
			}
		}
		for _, child := range node.Content {
			visit(child)
		}
	}
	for i := 0; i+1 < len(root.Content); i += 2 {
		if root.Content[i].Value == "spec" {
			visit(root.Content[i+1])
		}
	}
	config := snapshot.AppConfig{Object: result.Ref{Kind: kindName(gk), Namespace: namespace, Name: name, Source: out.source(root.Line)}}
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		config.Addresses = append(config.Addresses, snapshot.Address{Host: strings.Clone(host), Weak: true})
	}
	out.appConfigs = append(out.appConfigs, config)
}
