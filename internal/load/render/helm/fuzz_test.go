package helm

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// FuzzSplitOutput checks that a template's last resource is never lost silently, whatever precedes it.
func FuzzSplitOutput(f *testing.F) {
	f.Add("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  text: |\n    ---\n", true)
	f.Add("---apiVersion: v1\nkind: Secret\n---\n# comment\n", false)
	f.Add("  kind: Pod\r\n  metadata: {name: 'a\r\n", true)
	f.Fuzz(func(t *testing.T, before string, trimmed bool) {
		marker := "\n---\n"
		if trimmed {
			marker = "\n---"
		}
		docs := splitOutput(before + marker + "apiVersion: v1\nkind: Service\nmetadata: {name: last}\n")
		if !slices.ContainsFunc(docs, func(doc source.Document) bool { return doc.Invalid || doc.Kind == "Service" && doc.Name == "last" }) {
			t.Errorf("the Service was dropped, and no document is invalid: %+v", docs)
		}
	})
}
