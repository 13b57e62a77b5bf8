package mesh

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	meshconfig "istio.io/api/mesh/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/apifields"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// IgnoredSettings returns the fields of the mesh configuration and of meshNetworks that this version of istiod does not have.
// istiod skips them without an error.
func (v *View) IgnoredSettings() []result.Cause { return v.ignoredSettings }

// noteUnknownFields records the fields that the newest supported API lacks. Only a newer istiod can have them.
func (v *View) noteUnknownFields(t configText, paths []string, g *gaps) {
	for _, path := range paths {
		if v.Version.AtLeast(newest.Major, newest.Minor+1, 0) {
			g.unmodelled(t.ref(path), t.what+" field "+path+" is not known to this version of mesh-audit")
			continue
		}
		text := "Istio's " + t.what + " has no such field."
		if meant := settingMeant(path); meant != "" {
			text += " Did you mean " + meant + "?"
		}
		v.ignoredSettings = append(v.ignoredSettings, result.Cause{Object: t.ref(path), Field: path, Text: text})
	}
}

// noteNewerFields records the fields that a later version of Istio introduced.
func (v *View) noteNewerFields(t configText) {
	if v.VersionAssumed || t.line == 0 { // text without lines can come from the profile of another version
		return
	}
	own, _, _ := ApplyMeshConfig(t.text, &meshconfig.MeshConfig{})
	if own == nil {
		return
	}
	start := len(v.ignoredSettings)
	apifields.WalkNewer(v.Version, own.ProtoReflect(), func(_ protoreflect.Message, field protoreflect.FieldDescriptor) {
		if name := field.JSONName(); strings.Contains(t.text, name) { // otherwise it is one of the defaults
			v.ignoredSettings = append(v.ignoredSettings, result.Cause{Object: t.ref(name), Field: name, Text: fmt.Sprintf(
				"This field requires Istio 1.%d, and istiod has version %s.", apifields.Since(field), v.Version)})
		}
	})
	slices.SortFunc(v.ignoredSettings[start:], func(a, b result.Cause) int { return strings.Compare(a.Field, b.Field) })
}

// settingMeant returns a field of the mesh configuration or its defaultConfig with the same or nearly the same name, or "".
func settingMeant(path string) string {
	name := strings.ToLower(strings.TrimPrefix(path, "defaultConfig."))
	for _, level := range []struct {
		prefix  string
		message proto.Message
	}{{"", &meshconfig.MeshConfig{}}, {"defaultConfig.", &meshconfig.ProxyConfig{}}} {
		fields := level.message.ProtoReflect().Descriptor().Fields()
		for i := range fields.Len() {
			if known := fields.Get(i).JSONName(); snapshot.Nearly(strings.ToLower(known), name) {
				return level.prefix + known
			}
		}
	}
	return ""
}
