package helm

import (
	"bytes"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// IsTransientHook reports a hook that is not in the cluster after an installation or upgrade: neither creates it,
// as for a test, or it is deleted when it succeeds.
func IsTransientHook(doc source.Document) bool {
	const hook = "helm.sh/hook"
	var resource struct {
		Metadata struct{ Annotations map[string]string }
	}
	if !bytes.Contains(doc.Text, []byte(hook)) || doc.Decode(&resource) != nil {
		return false
	}
	events, policy := resource.Metadata.Annotations[hook], resource.Metadata.Annotations[hook+"-delete-policy"]
	return events != "" && (!strings.Contains(events, "install") && !strings.Contains(events, "upgrade") ||
		strings.Contains(policy, "hook-succeeded") && !RunsToCompletion(doc))
}

// RunsToCompletion reports a hook whose requests must succeed before it is deleted, so it stays in the analysis.
func RunsToCompletion(doc source.Document) bool { return doc.Kind == "Job" || doc.Kind == "Pod" }
