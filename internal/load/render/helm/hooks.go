package helm

import (
	"bytes"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// IsUnusedHook reports a hook that neither an installation nor an upgrade creates, such as a test.
func IsUnusedHook(doc source.Document) bool {
	const hook = "helm.sh/hook"
	var resource struct {
		Metadata struct{ Annotations map[string]string }
	}
	if !bytes.Contains(doc.Text, []byte(hook)) || doc.Decode(&resource) != nil {
		return false
	}
	events := resource.Metadata.Annotations[hook]
	return events != "" && !strings.Contains(events, "install") && !strings.Contains(events, "upgrade")
}
