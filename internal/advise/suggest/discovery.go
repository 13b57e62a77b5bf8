package suggest

import (
	"encoding/json"
	"maps"
	"slices"

	meshconfig "istio.io/api/mesh/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// withoutDiscovering returns a cluster in which the discoverySelectors of one istiod exclude some namespaces.
// Their Services and Pods remain, because Kubernetes DNS and clients without a proxy still reach them.
func withoutDiscovering(cluster *snapshot.Snapshot, view *mesh.View, namespaces []string) *snapshot.Snapshot {
	changed := *cluster
	selectors := selectorsExcluding(view.Config.GetDiscoverySelectors(), namespaces)
	if given := &changed.Overrides.MeshConfigYAML; *given != "" {
		*given = withSelectors(*given, selectors)
		return &changed
	}
	own := snapshot.ConfigMap{Meta: snapshot.Meta{Kind: "ConfigMap", Namespace: view.Namespace, Name: "istio"}}
	if view.Revision != mesh.DefaultRevision {
		own.Name += "-" + view.Revision
	}
	changed.ConfigMaps = slices.Clone(changed.ConfigMaps)
	at, exists := slices.BinarySearchFunc(changed.ConfigMaps, own.Key(), func(cm snapshot.ConfigMap, key snapshot.Key) int {
		return cm.Key().Compare(key)
	})
	if !exists {
		changed.ConfigMaps = slices.Insert(changed.ConfigMaps, at, own)
	}
	data := map[string]string{}
	maps.Copy(data, changed.ConfigMaps[at].Data)
	data["mesh"] = withSelectors(data["mesh"], selectors)
	changed.ConfigMaps[at].Data = data
	return &changed
}

func selectorsExcluding(current []*meshconfig.LabelSelector, namespaces []string) (selectors []*meshconfig.LabelSelector) {
	if len(current) == 0 {
		current = []*meshconfig.LabelSelector{{}}
	}
	exclusion := &meshconfig.LabelSelectorRequirement{Key: corev1.LabelMetadataName, Operator: "NotIn", Values: namespaces}
	for _, selector := range current {
		selectors = append(selectors, &meshconfig.LabelSelector{
			MatchLabels: selector.GetMatchLabels(), MatchExpressions: append(slices.Clone(selector.GetMatchExpressions()), exclusion),
		})
	}
	return selectors
}

// withSelectors replaces the discoverySelectors in the text of a mesh configuration.
func withSelectors(text string, selectors []*meshconfig.LabelSelector) string {
	var config map[string]any
	if yaml.Unmarshal([]byte(text), &config) != nil || config == nil { // istiod does not use an invalid text either
		config = map[string]any{}
	}
	delete(config, "discovery_selectors")
	config["discoverySelectors"] = selectors
	encoded, _ := json.Marshal(config) // the values were decoded from JSON, or have a JSON form
	return string(encoded)
}
