package mesh

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// SettingSource returns the resource that sets a mesh config field, such as "outboundTrafficPolicy.mode".
// It is zero if the field has its default value.
func (v *View) SettingSource(snap *snapshot.Snapshot, field string) (source result.Ref) {
	key := field[:strings.IndexAny(field+".", ".[")]
	for _, cm := range v.configSources(snap, newGaps()) { // later sources override earlier ones
		var config map[string]any
		if yaml.Unmarshal([]byte(cm.Data["mesh"]), &config) == nil && config[key] != nil {
			source = cm.Ref()
		}
	}
	return source
}

// Reads reports whether this istiod reads a resource, given its discoverySelectors and revision.
func (v *View) Reads(m *snapshot.Meta) bool { return v.reads(m) }
