package install

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// ResetWarning names the settings that change because the text of --mesh-config omits them. It returns "" if there are none.
// If replaced is not empty, it is the earlier mesh configuration, instead of the snapshot's ConfigMaps.
func ResetWarning(snap *snapshot.Snapshot, replaced, replacement string) string {
	var specified map[string]any
	if replacement == "" || yaml.Unmarshal([]byte(replacement), &specified) != nil { // the model reports invalid text
		return ""
	}
	var names []string
	for _, cluster := range snap.Clusters() {
		after := settingsByRevision(cluster, replacement)
		for revision, before := range settingsByRevision(cluster, replaced) {
			names = append(names, resetFields(before, after[revision], specified)...)
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return "--mesh-config replaces the entire mesh configuration, so it also resets " + strings.Join(slices.Compact(names), ", ") +
		". To keep a setting, copy it into the file. To change only one, use --set-mesh."
}

// settingsByRevision returns the effective mesh configurations as JSON objects.
func settingsByRevision(snap *snapshot.Snapshot, override string) map[string]map[string]any {
	controlPlane := &snapshot.Snapshot{Istiods: snap.Istiods, ConfigMaps: snap.ConfigMaps, Overrides: snap.Overrides}
	controlPlane.Overrides.MeshConfigYAML = override
	byRevision := map[string]map[string]any{}
	for _, view := range mesh.New(controlPlane).Views {
		var settings map[string]any
		text, _ := protojson.Marshal(view.Config) // it was decoded from JSON
		_ = json.Unmarshal(text, &settings)
		byRevision[view.Revision] = settings
	}
	return byRevision
}

// resetFields returns the paths of the fields that differ between two objects, and that are not specified.
func resetFields(before, after, specified map[string]any) (paths []string) {
	all := map[string]any{}
	maps.Copy(all, before)
	maps.Copy(all, after)
	for name := range all {
		if reflect.DeepEqual(before[name], after[name]) {
			continue
		}
		value := specifiedField(specified, name)
		if value == nil && name != "defaultConfig" { // that name alone would not identify a setting
			paths = append(paths, name)
			continue
		}
		was, _ := before[name].(map[string]any)
		is, _ := after[name].(map[string]any)
		fields, _ := value.(map[string]any)
		for _, path := range resetFields(was, is, fields) {
			paths = append(paths, name+"."+path)
		}
	}
	return paths
}

// specifiedField also finds a field by its protobuf name, such as trust_domain.
func specifiedField(fields map[string]any, jsonName string) any {
	for name, value := range fields {
		isProtobufName := strings.Contains(name, "_") && strings.EqualFold(strings.ReplaceAll(name, "_", ""), jsonName)
		if name == jsonName || isProtobufName {
			return value
		}
	}
	return nil
}
