package suggest

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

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
	if len(changed.Overrides.MeshSettings) > 0 { // they might replace the selectors
		changed.Overrides = snapshot.Overrides{MeshSettings: []string{selectorSettings(selectors)}}.On(changed.Overrides)
	}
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

// discoveryPreview returns nil if the revisions need different selectors, because --set-mesh applies to all of them.
func discoveryPreview(views []*mesh.View, namespaces []string) []string {
	var settings []string
	for _, view := range views {
		settings = append(settings, selectorSettings(selectorsExcluding(view.Config.GetDiscoverySelectors(), namespaces)))
	}
	if len(slices.Compact(settings)) != 1 {
		return nil
	}
	return []string{"--set-mesh", settings[0]}
}

const setStringAdvice = "With Helm, use --set-string: --set writes a boolean or number, for which istiod rejects the mesh configuration."

// typedValue matches a value in the flags of a preview that helm --set does not write as a string.
var typedValue = regexp.MustCompile(`(?i)[={,](true|false|null|-?\d+)([,}]|$)`)

// helmAdvice returns a sentence to append to a step, or "".
func helmAdvice(previewFlags []string) string {
	if slices.ContainsFunc(previewFlags, typedValue.MatchString) {
		return " " + setStringAdvice
	}
	return ""
}

// selectorSettings returns discoverySelectors in the syntax of --set-mesh.
func selectorSettings(selectors []*meshconfig.LabelSelector) string {
	var settings []string
	for i, selector := range selectors {
		path := fmt.Sprintf("discoverySelectors[%d]", i)
		for _, key := range sortedKeys(selector.GetMatchLabels()) {
			settings = append(settings, path+".matchLabels."+strings.ReplaceAll(key, ".", `\.`)+"="+selector.GetMatchLabels()[key])
		}
		for j, e := range selector.GetMatchExpressions() {
			path := fmt.Sprintf("%s.matchExpressions[%d]", path, j)
			settings = append(settings, path+".key="+e.GetKey(), path+".operator="+e.GetOperator())
			if len(e.GetValues()) > 0 {
				settings = append(settings, path+".values={"+strings.Join(e.GetValues(), ",")+"}")
			}
		}
	}
	return strings.Join(settings, ",")
}
